// The page: navigation, login, and one view at a time. Each view has an address (#/topics/orders/records).
import { render } from "./vendor/preact.js";
import { useEffect, useState } from "./vendor/hooks.js";
import { ask, session as known } from "./api.js";
import { Field, Trouble, Waiting, html, to } from "./parts.js";
import { Overview } from "./overview.js";
import { Topics } from "./topics.js";
import { Topic } from "./topic.js";
import { Group, Groups } from "./groups.js";
import { Broker, Brokers } from "./brokers.js";

const views = { topics: [Topics, Topic], groups: [Groups, Group], brokers: [Brokers, Broker] };
function place() {
  const [path, query = ""] = location.hash.slice(2).split("?");
  return { parts: path.split("/").filter(Boolean).map(decodeURIComponent), query };
}

function Login({ onDone }) {
  const [error, setError] = useState();
  const submit = async (event) => {
    event.preventDefault();
    setError();
    try {
      await ask("login", { method: "POST", body: Object.fromEntries(new FormData(event.target)) });
      onDone();
    } catch (failure) {
      setError(failure);
    }
  };
  return html`<main class="login"><form onSubmit=${submit}>
    <h1>Moldau</h1>
    <p>Log in as a user of this cluster.</p>
    <${Field} label="User"><input name="user" autocomplete="username" required autofocus /><//>
    <${Field} label="Password"><input name="password" type="password" autocomplete="current-password" required /><//>
    <${Trouble} error=${error} />
    <button>Log in</button>
  </form></main>`;
}

function useTheme() {
  const [theme, setTheme] = useState(localStorage.theme ?? "");
  useEffect(() => {
    localStorage.theme = theme;
    document.documentElement.dataset.theme = theme;
  }, [theme]);
  const isDark = theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  return [isDark ? "Light" : "Dark", () => setTheme(isDark ? "light" : "dark")];
}

function Page() {
  const [session, setSession] = useState();
  const [error, setError] = useState();
  const [at, setAt] = useState(place());
  const [otherTheme, changeTheme] = useTheme();
  const begin = () => ask("session").then((found) => (Object.assign(known, found), setSession(found), setError()), setError);
  useEffect(() => {
    const follow = () => (setAt(place()), scrollTo(0, 0));
    const end = () => setSession((last) => last && { ...last, user: null });
    addEventListener("hashchange", follow);
    addEventListener("login-ended", end);
    begin();
    return () => (removeEventListener("hashchange", follow), removeEventListener("login-ended", end));
  }, []);
  useEffect(() => {
    if (session || !error) return undefined;
    const timer = setTimeout(begin, 2000);
    return () => clearTimeout(timer);
  }, [session, error]);
  const [section = "", name, tab] = at.parts;
  useEffect(() => void (document.title = [name ?? (section || "Overview"), "Moldau"].join(" · ")), [section, name]);

  if (!session) return html`<main><${Waiting} error=${error} /></main>`;
  if (session.needs_login && !session.user) return html`<${Login} onDone=${begin} />`;
  const logOut = () => ask("login", { method: "DELETE" }).then(begin);
  const View = views[section]?.[name === undefined ? 0 : 1] ?? Overview;
  const link = (target, text) => html`<a href=${to(...(target ? [target] : []))} aria-current=${section === target ? "page" : null}>${text}</a>`;
  return html`<a class="skip" href="#main" onClick=${(e) => (e.preventDefault(), document.querySelector("main").focus())}>Skip to the content</a>
    <header><nav aria-label="Sections">
      <a class="brand" href="#/"><img src="icon.svg" alt="" width="24" height="24" /> Moldau</a>
      ${link("", "Overview")}${link("topics", "Topics")}${link("groups", "Groups")}${link("brokers", "Brokers")}
      <span class="rest" />
      ${session.read_only && html`<span class="tag" title="This console changes nothing">Read-only</span>`}
      ${session.user && html`<span class="quiet">${session.user}</span><button class="plain" onClick=${logOut}>Log out</button>`}
      <button class="plain" onClick=${changeTheme}>${otherTheme}</button>
    </nav></header>
    <main id="main" tabindex="-1"><${View} key=${`${section}/${name}`} name=${name} tab=${tab} query=${at.query} /></main>`;
}

render(html`<${Page} />`, document.getElementById("app"));
