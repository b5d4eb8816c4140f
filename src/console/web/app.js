// The app shell: navigation, login and routing. Each view has its own URL (#/topics/orders/records).
import { render } from "./vendor/preact.js";
import { useEffect, useState } from "./vendor/hooks.js";
import { callApi, session as sharedSession } from "./api.js";
import { Field, ErrorMessage, Loading, html } from "./components.js";
import { HealthContext, Outage, useHealthPolling } from "./health.js";
import { Navigation, useTheme } from "./navigation.js";
import { Overview } from "./overview.js";
import { Topics } from "./topics.js";
import { Topic } from "./topic.js";
import { Group, Groups } from "./groups.js";
import { Broker, Brokers } from "./brokers.js";
import { Mirrors } from "./mirrors.js";
import { Store } from "./store.js";
import { Acls } from "./acls.js";
import { Users } from "./users.js";
import { Quotas } from "./quotas.js";

const views = {
  topics: [Topics, Topic],
  groups: [Groups, Group],
  brokers: [Brokers, Broker],
  store: [Store],
  mirrors: [Mirrors],
  acls: [Acls],
  users: [Users],
  quotas: [Quotas],
};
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
        <img src="icon.svg" alt="" width="44" height="44" />
        <h1>Moldau</h1>
        <p class="quiet">Log in as a user of this cluster.</p>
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

function Shell({ route, theme, onLogOut }) {
  const [section = "", name, tab] = route.parts;
  const View = views[section]?.[name === undefined ? 0 : 1] ?? Overview;
  const health = useHealthPolling(View === Overview || View === Group);
  return html`
    <${HealthContext.Provider} value=${health}>
      <a class="skip" href="#main" onClick=${(e) => (e.preventDefault(), document.querySelector("main").focus())}>
        Skip to content
      </a>
      <${Navigation} section=${section} theme=${theme} onLogOut=${onLogOut} />
      <main id="main" tabindex="-1">
        ${View !== Overview && html`<${Outage} />`}
        <${View} key=${`${section}/${name}`} name=${name} tab=${tab} query=${route.query} />
      </main>
    <//>
  `;
}

function Page() {
  const [session, setSession] = useState();
  const [error, setError] = useState();
  const [route, setRoute] = useState(currentRoute());
  const theme = useTheme();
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
  const [section = "", name] = route.parts;
  useEffect(() => void (document.title = [name ?? (section || "Overview"), "Moldau"].join(" · ")), [section, name]);

  if (!session) return html`<main><${Loading} error=${error} /></main>`;
  if (session.needs_login && !session.user) return html`<${Login} onDone=${loadSession} />`;
  const logOut = () => callApi("login", { method: "DELETE" }).then(loadSession);
  return html`<${Shell} route=${route} theme=${theme} onLogOut=${logOut} />`;
}

render(html`<${Page} />`, document.getElementById("app"));
