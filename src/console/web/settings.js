// The settings of a topic, group or broker: changed values first, in human units, with their help texts.
import { useState } from "./vendor/hooks.js";
import { session, usePolling } from "./api.js";
import { Dialog, Empty, Field, Search, html } from "./components.js";
import { Icon, Pill } from "./icons.js";
import { humanValue } from "./units.js";

/** A help text of the manual, whose only markup is `code` and links. */
const Help = ({ text = "" }) =>
  text
    .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .split("`")
    .map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));

/** Also finds the definition of a config with a listener's prefix. */
const definitionOf = (definitions, name) =>
  definitions[name.replace(/^listener\.name\.[^.]+\.([^.]+\.(?=sasl\.))?/, "")];

function Value({ name, value, source }) {
  if (value == null || value === "")
    return html`<span class="quiet">${value === "" ? "empty" : source === "default" ? "not set" : "hidden"}</span>`;
  const human = humanValue(name, value);
  return human ? html`<b>${human}</b> <small><code>${value}</code></small>` : html`<code>${value}</code>`;
}

function SettingsTable({ title, entries, definitions, scope, onEdit }) {
  if (entries.length === 0) return null;
  return html`
    <h2 class="section">${title} <small>${entries.length}</small></h2>
    <div class="wide">
      <table class="settings" aria-label=${title}>
        <thead>
          <tr>
            <th scope="col">Setting</th>
            <th scope="col">Value</th>
            <th scope="col">Source</th>
            ${onEdit && html`<td />`}
          </tr>
        </thead>
        <tbody>
          ${entries.map(([name, { value, source }]) => {
            const definition = definitionOf(definitions, name);
            return html`
              <tr key=${name}>
                <th scope="row">
                  <code>${name}</code>
                  <p><${Help} text=${definition?.help} />${definition?.has_effect === false && " No effect in Moldau."}</p>
                </th>
                <td><${Value} name=${name} value=${value} source=${source} /></td>
                <td>
                  ${
                    source === "default"
                      ? html`<span class="quiet">default</span>`
                      : html`<${Pill} tone=${source === scope ? "accent" : undefined}>${source}<//>`
                  }
                </td>
                ${
                  onEdit &&
                  html`
                    <td class="end">
                      <button class="plain small" aria-label="Change ${name}" onClick=${() => onEdit(name)}>Change</button>
                    </td>
                  `
                }
              </tr>
            `;
          })}
        </tbody>
      </table>
    </div>
  `;
}

/** The input for a value, with what the typed number means. */
function ValueField({ name, definition, initial = "", autofocus }) {
  const [typed, setTyped] = useState(initial);
  const human = humanValue(name, typed);
  const example = name.endsWith(".ms") ? "30s or 7d" : name.endsWith(".bytes") && "500MB or 1GiB";
  const hint = [
    human && `That is ${human}.`,
    example
      ? `Units work too, such as ${example}.`
      : definition && !definition.choices && `Must be ${definition.valid}.`,
  ];
  return html`
    ${definition && html`<p class="quiet"><${Help} text=${definition.help} /></p>`}
    <${Field} label="Value" hint=${hint.filter(Boolean).join(" ")}>
      ${
        definition?.choices
          ? html`
              <select name="value" value=${typed} onInput=${(e) => setTyped(e.target.value)} autofocus=${autofocus} required>
                ${definition.choices.map((choice) => html`<option value=${choice}>${choice}</option>`)}
              </select>
            `
          : html`<input name="value" value=${typed} onInput=${(e) => setTyped(e.target.value)} autofocus=${autofocus} />`
      }
    <//>
  `;
}

function AddSetting({ unlisted, definitions, onChange, onClose }) {
  const [name, setName] = useState("");
  return html`
    <${Dialog} title="Add setting" action="Save" onClose=${onClose} onSubmit=${({ value }) => onChange(name, value)}>
      <${Field} label="Setting" hint="Moldau-specific settings are listed only once they are set.">
        <input name="name" list="unlisted" required autofocus onInput=${(e) => setName(e.target.value)} />
      <//>
      <datalist id="unlisted">${unlisted.map((name) => html`<option value=${name} />`)}</datalist>
      <${ValueField} name=${name} definition=${definitions[name]} />
    <//>
  `;
}

/**
 * `scope` is "topic", "group" or "broker". `onChange(name, value)` edits a setting, and null restores its default.
 * Without `onChange`, the settings are read-only.
 */
export function Settings({ settings, scope, onChange: change }) {
  const onChange = session.read_only ? undefined : change;
  const { data: definitions = {} } = usePolling(`config-keys/${scope}`);
  const [search, setSearch] = useState("");
  const [edited, setEdited] = useState();
  const [isAdding, setAdding] = useState(false);
  const matches = (name) => `${name} ${definitions[name]?.help ?? ""}`.toLowerCase().includes(search.toLowerCase());
  const rank = ([, { source }]) => (source === scope ? 0 : 1);
  const shown = Object.entries(settings)
    .filter(([name]) => matches(name))
    .sort((a, b) => rank(a) - rank(b) || (a[0] < b[0] ? -1 : 1));
  const table = (title, isDefault) => html`
    <${SettingsTable}
      title=${title}
      entries=${shown.filter(([, { source }]) => (source === "default") === isDefault)}
      definitions=${definitions}
      scope=${scope}
      onEdit=${onChange && setEdited}
    />
  `;
  return html`
    <div class="bar">
      <${Search} value=${search} onInput=${setSearch} label="Find a setting" />
      <span class="rest" />
      ${onChange && html`<button class="plain" onClick=${() => setAdding(true)}><${Icon} name="plus" />Add setting</button>`}
    </div>
    ${table("Changed", false)}
    ${table("Defaults", true)}
    ${shown.length === 0 && html`<${Empty} icon="search" title="No matching settings." />`}
    ${
      isAdding &&
      html`
        <${AddSetting}
          unlisted=${Object.keys(definitions).filter((name) => name.startsWith("moldau.") && !settings[name])}
          definitions=${definitions}
          onChange=${onChange}
          onClose=${() => setAdding(false)}
        />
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
          <${ValueField} name=${edited} definition=${definitions[edited]} initial=${settings[edited].value ?? ""} autofocus />
          ${
            settings[edited].source === scope &&
            html`<label><input type="checkbox" name="reset" /> Reset to default</label>`
          }
        <//>
      `
    }
  `;
}
