// Lists, sets and deletes the quotas of users, client ids and IP addresses.
import { useState } from "./vendor/hooks.js";
import { ApiError, usePolling } from "./api.js";
import {
  DeleteButton,
  Empty,
  ErrorMessage,
  Field,
  IfWritable,
  Loading,
  PageHead,
  RowCount,
  Search,
  html,
  maxRows,
} from "./components.js";
import { GuardedDialog } from "./guarded_dialog.js";
import { Icon } from "./icons.js";
import { exactSize } from "./units.js";

const entityTypes = { user: "User", "client-id": "Client id", ip: "IP address" };
const byteRate = { unit: "MB/s", factor: 1e6, show: (n) => `${exactSize(n)}/s` };
const perSecond = { unit: "per second", factor: 1, show: (n) => `${n}/s` };
const kinds = {
  producer_byte_rate: { label: "Produce", ...byteRate },
  consumer_byte_rate: { label: "Fetch", ...byteRate },
  request_percentage: { label: "Request time", unit: "% of a thread", factor: 1, show: (n) => `${n}%` },
  controller_mutation_rate: { label: "Partition changes", ...perSecond },
  connection_creation_rate: { label: "New connections", ...perSecond, isForIp: true },
};

const typesOf = (entity) => Object.keys(entityTypes).filter((type) => type in entity);
const describe = (entity) =>
  typesOf(entity)
    .map((type) => `${entityTypes[type]} ${entity[type] ?? "(default)"}`)
    .join(", ");

/** Changes the quotas of `entry`, or sets those of a new entity. */
function SetQuotas({ entry, onClose }) {
  const { data: definitions } = usePolling("config-keys/quota");
  const [scope, setScope] = useState(entry ? typesOf(entry.entity).join() : "user");
  const types = scope.split(",");
  const keys = Object.keys(kinds).filter((key) => !!kinds[key].isForIp === (scope === "ip"));
  const bodyOf = (fields) => {
    const valueOf = (key) =>
      kinds[key].factor > 1 ? Math.round(fields[key] * kinds[key].factor) : Number(fields[key]);
    const changed = keys.filter((key) => fields[key] !== "" || entry?.quotas[key] != null);
    if (changed.length === 0) throw new ApiError(400, "Enter at least one limit.");
    return {
      entity: entry?.entity ?? Object.fromEntries(types.map((type) => [type, fields[type].trim() || null])),
      quotas: Object.fromEntries(changed.map((key) => [key, fields[key] === "" ? null : valueOf(key)])),
    };
  };
  return html`
    <${GuardedDialog}
      title=${entry ? describe(entry.entity) : "Set a quota"}
      action="Save"
      path="quotas"
      method="PATCH"
      bodyOf=${bodyOf}
      onClose=${onClose}
    >
      ${
        !entry &&
        html`
          <${Field} label="For">
            <select name="scope" value=${scope} onInput=${(e) => setScope(e.target.value)}>
              <option value="user">a user</option>
              <option value="client-id">a client id</option>
              <option value="user,client-id">a client id of one user</option>
              <option value="ip">an IP address</option>
            </select>
          <//>
          <div class="pair">
            ${types.map(
              (type) => html`
                <${Field} key=${type} label=${entityTypes[type]} hint="Leave empty to set the default for all.">
                  <input name=${type} autocomplete="off" />
                <//>
              `,
            )}
          </div>
        `
      }
      <div class="pair">
        ${keys.map(
          (key) => html`
            <${Field} key=${key} label="${kinds[key].label}, ${kinds[key].unit}" hint=${definitions?.[key].help}>
              <input
                name=${key}
                type="number"
                min="0"
                step="any"
                placeholder="not set"
                defaultValue=${entry?.quotas[key] == null ? "" : entry.quotas[key] / kinds[key].factor}
              />
            <//>
          `,
        )}
      </div>
    <//>
  `;
}

function QuotaRow({ entity, quotas, onAction }) {
  return html`
    <tr>
      <th scope="row">
        ${typesOf(entity).map(
          (type) =>
            html`<div><span class="quiet">${entityTypes[type]}</span> ${entity[type] ?? html`<i>default</i>`}</div>`,
        )}
      </th>
      ${Object.entries(kinds).map(([key, { label, show }]) =>
        key in quotas
          ? html`<td class="number"><span class="phone quiet">${label} </span>${show(quotas[key])}</td>`
          : html`<td class="number quiet extra">–</td>`,
      )}
      <${IfWritable}>
        <td class="end">
          <button class="plain small" aria-label="Change quotas of ${describe(entity)}" onClick=${() => onAction("set")}>
            Change
          </button>
          <${DeleteButton} of="quotas of ${describe(entity)}" onClick=${() => onAction("delete")} />
        </td>
      <//>
    </tr>
  `;
}

export function Quotas() {
  const { data, error, refresh } = usePolling("quotas", 10_000);
  const [search, setSearch] = useState("");
  const [{ action, entry }, setDialog] = useState({});
  const close = () => (setDialog({}), refresh());
  const head = html`
    <${PageHead} title="Quotas" about="Limits per broker. Clients that exceed them are slowed down.">
      ${
        data &&
        html`
          <${IfWritable}>
            <button onClick=${() => setDialog({ action: "set" })}><${Icon} name="plus" />Set a quota</button>
          <//>
        `
      }
    <//>
  `;
  if (!data) return html`${head}<${Loading} error=${error} />`;
  const shown = data.filter(({ entity }) => describe(entity).toLowerCase().includes(search.toLowerCase()));
  const row = (entry) =>
    html`<${QuotaRow} key=${describe(entry.entity)} ...${entry} onAction=${(action) => setDialog({ action, entry })} />`;
  return html`
    ${head}
    <${ErrorMessage} error=${error} />
    ${data.length > 0 && html`<div class="bar"><${Search} value=${search} onInput=${setSearch} label="Find a user or client" /></div>`}
    ${
      shown.length > 0
        ? html`
            <div class="wide" tabindex="0">
              <table class="stacks">
                <thead>
                  <tr>
                    <th scope="col">For</th>
                    ${Object.entries(kinds).map(([key, { label }]) => html`<th scope="col" class="number" title=${key}>${label}</th>`)}
                    <${IfWritable}><td /><//>
                  </tr>
                </thead>
                <tbody>${shown.slice(0, maxRows).map(row)}</tbody>
              </table>
            </div>
            <${RowCount} total=${shown.length} />
          `
        : html`
            <${Empty} icon="gauge" title=${data.length ? "No matching quotas." : "There are no quotas."}>
              ${data.length === 0 && html`<p>A quota keeps one busy client from slowing down the others.</p>`}
            <//>
          `
    }
    ${action === "set" && html`<${SetQuotas} entry=${entry} onClose=${close} />`}
    ${
      action === "delete" &&
      html`
        <${GuardedDialog}
          title="Delete these quotas?"
          action="Delete"
          danger
          path="quotas"
          method="PATCH"
          bodyOf=${() => ({ entity: entry.entity, quotas: Object.fromEntries(Object.keys(entry.quotas).map((key) => [key, null])) })}
          onClose=${close}
        >
          <p><b>${describe(entry.entity)}</b> gets the next less specific quota, if there is one.</p>
        <//>
      `
    }
  `;
}
