// Components shared by several views.
import { h } from "./vendor/preact.js";
import { useEffect, useRef, useState } from "./vendor/hooks.js";
import htm from "./vendor/htm.js";
import { session } from "./api.js";

export const html = htm.bind(h);
export const to = (...parts) => `#/${parts.map(encodeURIComponent).join("/")}`;
export const toRecord = (topic, partition, offset) =>
  `${to("topics", topic, "records")}?from=offset&at=${offset}&partitions=${partition}`;

/** Shows an error and its advice, if there is an error. */
export function ErrorMessage({ error }) {
  if (!error) return null;
  return html`<p class="trouble" role="alert"><b>${error.message}</b> ${error.advice}</p>`;
}
export const Loading = ({ error }) =>
  error ? html`<${ErrorMessage} error=${error} />` : html`<p class="quiet" role="status">Loading …</p>`;

export function Figure({ name, value, children }) {
  return html`<div class="figure"><dt>${name}</dt><dd>${value}${children}</dd></div>`;
}

/** The tab bar of the view at `path`. `tabs` maps ids to labels. */
export function Tabs({ label, path, tabs, current }) {
  return html`
    <nav class="tabs" aria-label=${label}>
      ${Object.entries(tabs).map(
        ([id, text]) => html`<a href=${to(...path, id)} aria-current=${id === current ? "page" : null}>${text}</a>`,
      )}
    </nav>
  `;
}

/** A sparkline of recent values. */
export function Spark({ values, label }) {
  if (values.length < 2) return null;
  const top = Math.max(...values, 1e-9) * 1.25; // headroom, so that a flat line does not look like a border
  const points = values
    .map((v, i) => `${((i / (values.length - 1)) * 100).toFixed(1)},${(23 - (v / top) * 22).toFixed(1)}`)
    .join(" ");
  return html`
    <svg class="spark" viewBox="0 0 100 24" preserveAspectRatio="none" role="img" aria-label=${label}>
      <polyline points=${points} />
    </svg>
  `;
}

/** A distribution across partitions: one bar each, with the hot partition highlighted. */
export function Spread({ weights, hot }) {
  const top = Math.max(...weights, 1);
  const shown = weights.slice(0, 48);
  const text = hot ? `Partition ${hot.partition} gets ${Math.round(hot.share * 100)}%` : "Evenly distributed";
  return html`
    <span class="spread" role="img" aria-label=${text} title=${text}>
      ${shown.map(
        (w, i) => html`
          <i class=${hot?.partition === i ? "hot" : ""} style=${{ height: `${Math.max(8, (w / top) * 100)}%` }} />
        `,
      )}
    </span>
  `;
}

/** Returns a ref for the input that the / key focuses. */
export function useSlash() {
  const field = useRef();
  useEffect(() => {
    const focus = (event) => {
      if (event.key !== "/" || event.target.closest("input, textarea, select, dialog")) return;
      event.preventDefault();
      field.current.focus();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  return field;
}

export function Search({ value, onInput, label }) {
  const field = useSlash();
  return html`
    <input
      ref=${field}
      type="search"
      aria-label=${label}
      placeholder="${label} ( / )"
      value=${value}
      onInput=${(e) => onInput(e.target.value)}
    />
  `;
}

/** A dialog with a form. `onSubmit` gets its fields, and may throw an ApiError, which the dialog shows. */
export function Dialog({ title, action, danger, onSubmit, onClose, children }) {
  const frame = useRef();
  const [error, setError] = useState();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => frame.current.showModal(), []);
  const submit = async (event) => {
    event.preventDefault();
    setBusy(true);
    setError();
    try {
      if ((await onSubmit(Object.fromEntries(new FormData(event.target)))) !== false) frame.current.close();
    } catch (failure) {
      setError(failure);
    } finally {
      setBusy(false);
    }
  };
  return html`
    <dialog ref=${frame} onClose=${onClose} aria-labelledby="dialog-title">
      <form onSubmit=${submit}>
        <h2 id="dialog-title">${title}</h2>
        ${children}
        <${ErrorMessage} error=${error} />
        <div class="buttons">
          <button type="button" class="plain" onClick=${() => frame.current.close()}>Cancel</button>
          <button class=${danger ? "danger" : ""} disabled=${isBusy}>${action}</button>
        </div>
      </form>
    </dialog>
  `;
}

export function Field({ label, hint, children }) {
  return html`<label class="field"><span>${label}</span>${children}${hint && html`<small>${hint}</small>`}</label>`;
}

/** Adds this node's bootstrap address to a CLI command, unless it is the default. */
export const command = (text) => (session.bootstrap === "127.0.0.1:9092" ? text : `${text} -b ${session.bootstrap}`);

/** Shows the equivalent CLI command. */
export function Command({ text }) {
  const code = useRef();
  const [outcome, setOutcome] = useState();
  const copy = async () => {
    // The Clipboard API is unavailable to remote pages served over plain HTTP.
    getSelection().selectAllChildren(code.current);
    const isCopied =
      (await navigator.clipboard?.writeText(command(text)).then(
        () => true,
        () => false,
      )) || document.execCommand("copy");
    setOutcome(isCopied ? "Copied" : "Press Ctrl+C");
    setTimeout(setOutcome, 3000);
  };
  return html`
    <p class="command">
      <code ref=${code}>${command(text)}</code>${" "}
      <button type="button" class="plain small" onClick=${copy}>${outcome ?? "Copy"}</button>
    </p>
  `;
}

/** Wraps controls that modify the cluster, and hides them in a read-only console. */
export const IfWritable = ({ children }) => (session.read_only ? null : children);

const unlisted = {
  topic: [
    "moldau.durable.acks",
    "moldau.schedule.target",
    "moldau.schedule.delay.ms",
    "moldau.schedule.priorities",
    "moldau.schedule.group",
    "moldau.schedule.max.ahead.records",
    "moldau.schedule.retention.ms",
  ],
  group: ["moldau.share.order", "moldau.share.retry.backoff.ms", "moldau.share.retry.backoff.max.ms"],
};

/** Settings with their source; defaults are dimmed. `onChange(name, value)` edits one; null restores the default. */
export function Settings({ settings, own, onChange: change }) {
  const onChange = session.read_only ? undefined : change;
  const [search, setSearch] = useState("");
  const [hidesDefaults, setHidesDefaults] = useState(false);
  const [edited, setEdited] = useState();
  const [isAdding, setAdding] = useState(false);
  const shown = Object.entries(settings)
    .filter(([name, s]) => name.includes(search) && (!hidesDefaults || s.source !== "default"))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return html`
    <div class="bar">
      <${Search} value=${search} onInput=${setSearch} label="Find a setting" />
      <label>
        <input type="checkbox" checked=${hidesDefaults} onInput=${(e) => setHidesDefaults(e.target.checked)} />${" "}
        Hide defaults
      </label>
      ${
        onChange &&
        html`<span class="rest" /><button class="plain" onClick=${() => setAdding(true)}>Add setting</button>`
      }
    </div>
    <div class="wide">
      <table>
        <thead>
          <tr>
            <th scope="col">Setting</th>
            <th scope="col">Value</th>
            <th scope="col">Source</th>
            ${onChange && html`<td />`}
          </tr>
        </thead>
        <tbody>
          ${shown.map(
            ([name, { value, source }]) => html`
              <tr key=${name} class=${source === "default" ? "default" : ""}>
                <th scope="row">${name}</th>
                <td class="value">${value ?? "–"}</td>
                <td>${source}</td>
                ${
                  onChange &&
                  html`
                    <td class="end">
                      <button class="plain small" aria-label="Change ${name}" onClick=${() => setEdited(name)}>
                        Change
                      </button>
                    </td>
                  `
                }
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    ${shown.length === 0 && html`<p class="quiet">No matching settings.</p>`}
    ${
      isAdding &&
      html`
        <${Dialog}
          title="Add setting"
          action="Save"
          onClose=${() => setAdding(false)}
          onSubmit=${({ name, value }) => onChange(name, value)}
        >
          <${Field} label="Setting" hint="Moldau-specific settings are listed only once they are set.">
            <input name="name" list="unlisted" required autofocus />
          <//>
          <datalist id="unlisted">${unlisted[own].map((name) => html`<option value=${name} />`)}</datalist>
          <${Field} label="Value"><input name="value" /><//>
        <//>
      `
    }
    ${
      edited &&
      settings[edited] &&
      html`
        <${Dialog}
          title=${edited}
          action="Save"
          onClose=${() => setEdited()}
          onSubmit=${({ value, reset }) => onChange(edited, reset ? null : value)}
        >
          <${Field} label="Value"><input name="value" defaultValue=${settings[edited].value ?? ""} autofocus /><//>
          ${
            settings[edited].source === own &&
            html`<label><input type="checkbox" name="reset" /> Reset to default</label>`
          }
        <//>
      `
    }
  `;
}
