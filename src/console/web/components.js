// Components shared by several views.
import { h } from "./vendor/preact.js";
import { useEffect, useRef, useState } from "./vendor/hooks.js";
import htm from "./vendor/htm.js";
import { session } from "./api.js";
import { count } from "./format.js";
import { Icon } from "./icons.js";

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
  error ? html`<${ErrorMessage} error=${error} />` : html`<p class="quiet loading" role="status">Loading …</p>`;

/** A page's title and actions. `parent` is the section of a detail page; `status` follows the title. */
export function PageHead({ title, parent, status, about, children }) {
  return html`
    <div class="head">
      <div>
        ${parent && html`<p class="crumb"><a href=${to(parent.toLowerCase())}>${parent}</a><${Icon} name="chevron-right" /></p>`}
        <div class="title"><h1>${title}</h1>${status}</div>
        ${about && html`<p class="quiet">${about}</p>`}
      </div>
      <div class="actions">${children}</div>
    </div>
  `;
}

/** One entry of a `dl.figures`. `note` is a line below the value. */
export function Figure({ name, value, note, tone, children }) {
  return html`
    <div class="figure ${tone ?? ""}">
      <dt>${name}</dt>
      <dd>${value}${children}</dd>
      ${note && html`<dd class="note">${note}</dd>`}
    </div>
  `;
}

/** Stands in for a list without entries. */
export function Empty({ icon, title, children }) {
  return html`<div class="empty" role="status"><${Icon} name=${icon} /><b>${title}</b>${children}</div>`;
}

export const maxRows = 500;
export const RowCount = ({ total }) =>
  total > maxRows &&
  html`<p class="quiet">The first ${maxRows} of ${count(total)} rows. Search to find the others.</p>`;

/** Opens the confirmation for deleting something. In a table, `of` names the row for screen readers. */
export function DeleteButton({ of, ...rest }) {
  return html`
    <button class="plain danger ${of ? "small" : ""}" aria-label=${of && `Delete ${of}`} ...${rest}>
      <${Icon} name="trash" /><span>Delete</span>
    </button>
  `;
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
    <span class="search">
      <${Icon} name="search" />
      <input
        ref=${field}
        type="search"
        aria-label=${label}
        placeholder=${label}
        value=${value}
        onInput=${(e) => onInput(e.target.value)}
      />
      <kbd class="extra" aria-hidden="true">/</kbd>
    </span>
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
