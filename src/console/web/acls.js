// Lists, creates and deletes ACLs. ACLs that differ only in their operation share a row.
import { useMemo, useState } from "./vendor/hooks.js";
import { session, usePolling } from "./api.js";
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
import { Icon, Pill } from "./icons.js";

// By the field of the request.
const resources = {
  topic: {
    label: "Topic",
    operations: ["Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "AlterConfigs"],
  },
  group: { label: "Group", operations: ["Read", "Delete", "Describe", "DescribeConfigs", "AlterConfigs"] },
  transactional_id: { label: "Transactional id", operations: ["Write", "Describe", "TwoPhaseCommit"] },
  cluster: {
    label: "Cluster",
    operations: ["Create", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite"],
  },
};

function rowsOf(acls) {
  const rows = new Map();
  for (const { operation, ...rest } of acls) {
    const key = [rest.principal, rest.resource_type, rest.resource, rest.pattern, rest.permission, rest.host].join(
      "\0",
    );
    (rows.get(key) ?? rows.set(key, { key, ...rest, operations: [] }).get(key)).operations.push(operation);
  }
  return [...rows.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function Resource({ resource_type: type, resource, pattern }) {
  if (type === "Cluster") return "Cluster";
  const isAny = resource === "*" && pattern === "literal";
  return html`
    <span class="quiet">${type}</span> ${isAny ? html`<i>any</i>` : html`<code>${resource}</code>`}
    ${pattern === "prefix" && html` <${Pill}>prefix<//>`}
  `;
}

function CreateAcl({ onClose }) {
  const [role, setRole] = useState("consumer");
  const [type, setType] = useState("topic");
  const isCustom = role === "allow" || role === "deny";
  const operations = ["All", ...resources[type].operations];
  const bodyOf = ({ principal, topic, group, transactional_id, host, prefix, ...ticked }) => ({
    principal: principal.trim(),
    ...Object.fromEntries(Object.entries({ topic, group, transactional_id, host }).filter(([, name]) => name)),
    prefix: !!prefix,
    ...(isCustom
      ? { deny: role === "deny", cluster: type === "cluster", operations: operations.filter((name) => ticked[name]) }
      : { [role]: true }),
  });
  const nameField = (field, hint) => html`
    <${Field} key=${field} label=${resources[field].label} hint=${hint ?? "A name, or * for all."}>
      <input name=${field} required=${!hint} autocomplete="off" />
    <//>
  `;
  return html`
    <${GuardedDialog} title="Create ACLs" action="Create" path="acls" method="POST" bodyOf=${bodyOf} onClose=${onClose}>
      <div class="pair">
        <${Field} label="Principal" hint="A user, TYPE:NAME, or * for all users.">
          <input name="principal" required autofocus autocomplete="off" />
        <//>
        <${Field} label="Access">
          <select name="role" value=${role} onInput=${(e) => setRole(e.target.value)}>
            <option value="consumer">Allow consuming</option>
            <option value="producer">Allow producing</option>
            <option value="allow">Allow operations …</option>
            <option value="deny">Deny operations …</option>
          </select>
        <//>
      </div>
      <div class="pair">
        ${
          isCustom
            ? html`
                <${Field} label="Resource">
                  <select name="type" value=${type} onInput=${(e) => setType(e.target.value)}>
                    ${Object.entries(resources).map(([id, { label }]) => html`<option value=${id}>${label}</option>`)}
                  </select>
                <//>
                ${type !== "cluster" && nameField(type)}
              `
            : [
                nameField("topic"),
                role === "consumer" ? nameField("group") : nameField("transactional_id", "Only for transactions."),
              ]
        }
      </div>
      ${
        !(isCustom && type === "cluster") &&
        html`<label><input type="checkbox" name="prefix" /> Match all names that start like this</label>`
      }
      ${
        isCustom &&
        html`
          <fieldset>
            <legend>Operations</legend>
            ${operations.map((name) => html`<label key=${name}><input type="checkbox" name=${name} /> ${name}</label>`)}
          </fieldset>
        `
      }
      <${Field} label="Client host" hint="An IP address or a subnet, such as 10.1.0.0/16. Leave empty for any host.">
        <input name="host" autocomplete="off" />
      <//>
    <//>
  `;
}

function DeleteAcls({ row: { key, operations, ...acl }, onClose }) {
  return html`
    <${GuardedDialog}
      title="Delete ACLs of ${acl.principal}?"
      action="Delete"
      danger
      path="acls"
      method="DELETE"
      bodyOf=${(ticked) => ({ ...acl, operations: operations.filter((name) => ticked[name]) })}
      onClose=${onClose}
    >
      <p><${Resource} ...${acl} />, from ${acl.host === "*" ? "any host" : acl.host}. Connected clients are affected at once.</p>
      <fieldset>
        <legend>No longer ${acl.permission}</legend>
        ${operations.map((name) => html`<label><input type="checkbox" name=${name} defaultChecked /> ${name}</label>`)}
      </fieldset>
    <//>
  `;
}

const NoAuthorizer = () => html`
  <${Empty} icon="shield-check" title="Authorization is off">
    <p>Every client may do everything. To enforce ACLs, add these lines to every node's config file, and restart the nodes:</p>
    <pre>${"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin"}</pre>
    <p>
      Super users must include the nodes' own principal. For a new node, <code>moldau server --secure</code> sets up TLS, a user and ACLs.
    </p>
  <//>
`;

function AclTable({ rows, onDelete }) {
  return html`
    <div class="wide">
      <table class="acls stacks">
        <thead>
          <tr>
            <th scope="col">Principal</th>
            <th scope="col">Resource</th>
            <th scope="col">Permission</th>
            <th scope="col">Operations</th>
            <th scope="col">Host</th>
            <${IfWritable}><td /><//>
          </tr>
        </thead>
        <tbody>
          ${rows.map(
            (row) => html`
              <tr key=${row.key}>
                <th scope="row">${row.principal}</th>
                <td><${Resource} resource_type=${row.resource_type} resource=${row.resource} pattern=${row.pattern} /></td>
                <td>
                  ${row.permission === "deny" ? html`<${Pill} tone="denied" icon="lock">deny<//>` : html`<${Pill} tone="good">allow<//>`}
                </td>
                <td>${row.operations.toSorted().join(", ")}</td>
                <td>${row.host === "*" ? html`<span class="quiet">any host</span>` : html`<code>${row.host}</code>`}</td>
                <${IfWritable}>
                  <td class="end">
                    <${DeleteButton} of="ACLs of ${row.principal} on ${row.resource}" onClick=${() => onDelete(row)} />
                  </td>
                <//>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
  `;
}

export function Acls({ query }) {
  const { data, error, refresh } = usePolling(session.has_authorizer && "acls", 10_000);
  const [search, setSearch] = useState(new URLSearchParams(query).get("search") ?? "");
  const [dialog, setDialog] = useState(); // "create", or the row to delete
  const rows = useMemo(() => rowsOf(data ?? []), [data]);
  const close = () => (setDialog(), refresh());
  const head = html`
    <${PageHead} title="ACLs" about="Who may do what. A deny takes precedence, and super users need no ACLs.">
      ${data && html`<${IfWritable}><button onClick=${() => setDialog("create")}><${Icon} name="plus" />Create ACLs</button><//>`}
    <//>
  `;
  if (!session.has_authorizer) return html`${head}<${NoAuthorizer} />`;
  if (!data) return html`${head}<${Loading} error=${error} />`;
  const shown = rows.filter((row) => `${row.key} ${row.operations}`.toLowerCase().includes(search.toLowerCase()));
  return html`
    ${head}
    <${ErrorMessage} error=${error} />
    ${rows.length > 0 && html`<div class="bar"><${Search} value=${search} onInput=${setSearch} label="Find a principal or resource" /></div>`}
    ${
      shown.length > 0
        ? html`<${AclTable} rows=${shown.slice(0, maxRows)} onDelete=${setDialog} /><${RowCount} total=${shown.length} />`
        : html`<${Empty} icon="shield-check" title=${rows.length ? "No matching ACLs." : "There are no ACLs yet."} />`
    }
    ${dialog === "create" && html`<${CreateAcl} onClose=${close} />`}
    ${dialog?.key && html`<${DeleteAcls} row=${dialog} onClose=${close} />`}
  `;
}
