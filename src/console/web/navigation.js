// The navigation: a sidebar, or on a phone a title bar and a tab bar. Badges count the problems behind each link.
import { useEffect, useState } from "./vendor/hooks.js";
import { session } from "./api.js";
import { html, to } from "./components.js";
import { missingBrokers, runningBrokers, useHealth, worst } from "./health.js";
import { Icon, Pill } from "./icons.js";

export function useTheme() {
  const [theme, setTheme] = useState(localStorage.theme ?? "");
  useEffect(() => {
    localStorage.theme = theme;
    document.documentElement.dataset.theme = theme;
  }, [theme]);
  const isDark = theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  return { isDark, toggle: () => setTheme(isDark ? "light" : "dark") };
}

function Badge({ findings }) {
  const { tone, found } = worst(findings) ?? {};
  return tone && html`<${Pill} tone=${tone}>${found.length}<span class="unseen"> ${tone}</span><//>`;
}

export function Navigation({ section, theme, onLogOut }) {
  const { brokers, findings } = useHealth();
  const link = (target, icon, text, badge) => html`
    <a href=${to(...(target ? [target] : []))} aria-current=${section === target ? "page" : null}>
      <${Icon} name=${icon} /><span>${text}</span>${badge}
    </a>
  `;
  const badge = (list) => html`<${Badge} findings=${list} />`;
  const outage =
    missingBrokers(brokers).length > 0 &&
    html`<${Pill} tone="critical">${runningBrokers(brokers)} of ${brokers.brokers}<span class="unseen"> running</span><//>`;
  const themeLabel = theme.isDark ? "Light mode" : "Dark mode";
  return html`
    <header>
      <nav aria-label="Sections">
        <a class="brand" href="#/"><img src="icon.svg" alt="" width="28" height="28" />Moldau</a>
        <div class="links">
          ${link("", "layout-dashboard", "Overview", badge(findings))}
          ${link("topics", "layers", "Topics", badge(findings.filter((f) => f.topic && !f.group)))}
          ${link("groups", "users", "Groups", badge(findings.filter((f) => f.group)))}
          ${link("brokers", "server", "Brokers", outage)}
          ${session.has_store && link("store", "cloud", "Store")}
          ${link("mirrors", "arrow-right", "Mirrors", badge(findings.filter((f) => f.pitfall === "mirror")))}
          <p class="extra">Security</p>
          ${link("acls", "shield-check", "ACLs")}
          ${link("users", "key-round", "Users")}
          ${link("quotas", "gauge", "Quotas")}
        </div>
        <div class="account">
          ${session.read_only && html`<${Pill} icon="lock" title="This console cannot make changes">Read-only<//>`}
          <span class="who"><b>${session.user}</b><small class="extra">Moldau ${session.version}</small></span>
          <button aria-label=${themeLabel} title=${themeLabel} onClick=${theme.toggle}>
            <${Icon} name=${theme.isDark ? "sun" : "moon"} />
          </button>
          ${
            session.user &&
            html`<button aria-label="Log out" title="Log out" onClick=${onLogOut}><${Icon} name="log-out" /></button>`
          }
        </div>
      </nav>
    </header>
  `;
}
