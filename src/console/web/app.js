// The app shell: navigation, login and routing. Each view has its own URL (#/topics/orders/records).
import { render } from "./vendor/preact.js";
import { useEffect, useState } from "./vendor/hooks.js";
import { callApi, session as sharedSession } from "./api.js";
import { Field, ErrorMessage, Loading, html, to } from "./components.js";
import { Overview } from "./overview.js";
import { Topics } from "./topics.js";
import { Topic } from "./topic.js";
import { Group, Groups } from "./groups.js";
import { Broker, Brokers } from "./brokers.js";
import { Store } from "./store.js";

const views = { topics: [Topics, Topic], groups: [Groups, Group], brokers: [Brokers, Broker], store: [Store] };
function currentRoute() {
  const [path, query = ""] = location.hash.slice(2).split("?");
  return { parts: path.split("/").filter(Boolean).map(decodeURIComponent), query };
}

function Login({ onDone }) {
  const [error, setError] = useState();
  const submit = async (event) => {
    event.preventDefault();
    setError();
    try {
      await callApi("login", { method: "POST", body: Object.fromEntries(new FormData(event.target)) });
      onDone();
    } catch (failure) {
      setError(failure);
    }
  };
  return html`
    <main class="login">
      <form onSubmit=${submit}>
        <h1>Moldau</h1>
        <p>Log in as a user of this cluster.</p>
        <${Field} label="User"><input name="user" autocomplete="username" required autofocus /><//>
        <${Field} label="Password">
          <input name="password" type="password" autocomplete="current-password" required />
        <//>
        <${ErrorMessage} error=${error} />
        <button>Log in</button>
      </form>
    </main>
  `;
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
  const [route, setRoute] = useState(currentRoute());
  const [otherTheme, changeTheme] = useTheme();
  const loadSession = () =>
    callApi("session").then((found) => (Object.assign(sharedSession, found), setSession(found), setError()), setError);
  useEffect(() => {
    const onHashChange = () => (setRoute(currentRoute()), scrollTo(0, 0));
    const end = () => setSession((last) => last && { ...last, user: null });
    addEventListener("hashchange", onHashChange);
    addEventListener("login-ended", end);
    loadSession();
    return () => (removeEventListener("hashchange", onHashChange), removeEventListener("login-ended", end));
  }, []);
  useEffect(() => {
    if (session || !error) return undefined;
    const timer = setTimeout(loadSession, 2000);
    return () => clearTimeout(timer);
  }, [session, error]);
  const [section = "", name, tab] = route.parts;
  useEffect(() => void (document.title = [name ?? (section || "Overview"), "Moldau"].join(" · ")), [section, name]);

  if (!session) return html`<main><${Loading} error=${error} /></main>`;
  if (session.needs_login && !session.user) return html`<${Login} onDone=${loadSession} />`;
  const logOut = () => callApi("login", { method: "DELETE" }).then(loadSession);
  const View = views[section]?.[name === undefined ? 0 : 1] ?? Overview;
  const link = (target, text) =>
    html`<a href=${to(...(target ? [target] : []))} aria-current=${section === target ? "page" : null}>${text}</a>`;
  return html`
    <a class="skip" href="#main" onClick=${(e) => (e.preventDefault(), document.querySelector("main").focus())}>
      Skip to content
    </a>
    <header>
      <nav aria-label="Sections">
        <a class="brand" href="#/"><img src="icon.svg" alt="" width="24" height="24" /> Moldau</a>
        ${link("", "Overview")}
        ${link("topics", "Topics")}
        ${link("groups", "Groups")}
        ${link("brokers", "Brokers")}
        ${session.has_store && link("store", "Store")}
        <span class="rest" />
        ${session.read_only && html`<span class="tag" title="This console cannot make changes">Read-only</span>`}
        ${
          session.user &&
          html`<span class="quiet">${session.user}</span><button class="plain" onClick=${logOut}>Log out</button>`
        }
        <button class="plain" onClick=${changeTheme}>${otherTheme}</button>
      </nav>
    </header>
    <main id="main" tabindex="-1">
      <${View} key=${`${section}/${name}`} name=${name} tab=${tab} query=${route.query} />
    </main>
  `;
}

render(html`<${Page} />`, document.getElementById("app"));
