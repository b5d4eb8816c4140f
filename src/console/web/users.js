// Lists, creates and deletes SCRAM users, and changes their passwords.
import { useState } from "./vendor/hooks.js";
import { ApiError, session, usePolling } from "./api.js";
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
  to,
} from "./components.js";
import { GuardedDialog } from "./guarded_dialog.js";
import { Icon, Pill } from "./icons.js";

/** Changes the password of `user`, or creates a user who is not among `users`. */
function SetPassword({ user, users, onClose }) {
  const bodyOf = ({ name = user, password, repeated }) => {
    if (password !== repeated) throw new ApiError(400, "The passwords differ.");
    if (!user && users.some((existing) => existing.user === name))
      throw new ApiError(400, `User ${name} already exists.`, "Change its password in the list instead.");
    return { user: name, password };
  };
  return html`
    <${GuardedDialog}
      title=${user ? `Change the password of ${user}` : "Create a user"}
      action=${user ? "Save" : "Create"}
      path="users"
      method="POST"
      bodyOf=${bodyOf}
      onClose=${onClose}
    >
      ${!user && html`<${Field} label="Name"><input name="name" required autofocus autocomplete="off" /><//>`}
      <div class="pair">
        <${Field} label="Password"><input name="password" type="password" required autocomplete="new-password" /><//>
        <${Field} label="Repeat the password">
          <input name="repeated" type="password" required autocomplete="new-password" />
        <//>
      </div>
      <p class="quiet">The password works with SCRAM-SHA-256 and SCRAM-SHA-512.</p>
    <//>
  `;
}

function UserRow({ user, mechanisms, onAction }) {
  return html`
    <tr>
      <th scope="row">${user} ${user === session.user && html`<${Pill} tone="accent">you<//>`}</th>
      <td class="quiet">${mechanisms.join(", ")}</td>
      ${
        session.has_authorizer &&
        html`<td><a href="${to("acls")}?${new URLSearchParams({ search: `User:${user}` })}">View ACLs</a></td>`
      }
      <${IfWritable}>
        <td class="end">
          <button class="plain small" aria-label="Change password of ${user}" onClick=${() => onAction("password")}>
            Change password
          </button>
          <${DeleteButton} of=${user} onClick=${() => onAction("delete")} />
        </td>
      <//>
    </tr>
  `;
}

export function Users() {
  const { data, error, refresh } = usePolling("users", 10_000);
  const [search, setSearch] = useState("");
  const [{ action, user }, setDialog] = useState({});
  const close = () => (setDialog({}), refresh());
  const head = html`
    <${PageHead} title="Users" about="Users with a SCRAM password. Certificates, tokens and Kerberos need no entry here.">
      ${
        data &&
        html`
          <${IfWritable}>
            <button onClick=${() => setDialog({ action: "password" })}><${Icon} name="plus" />Create a user</button>
          <//>
        `
      }
    <//>
  `;
  if (!data) return html`${head}<${Loading} error=${error} />`;
  const shown = data.filter((entry) => entry.user.toLowerCase().includes(search.toLowerCase()));
  return html`
    ${head}
    <${ErrorMessage} error=${error} />
    ${data.length > 0 && html`<div class="bar"><${Search} value=${search} onInput=${setSearch} label="Find a user" /></div>`}
    ${
      shown.length > 0
        ? html`
            <div class="wide">
              <table class="stacks">
                <thead>
                  <tr>
                    <th scope="col">User</th>
                    <th scope="col">Mechanisms</th>
                    ${session.has_authorizer && html`<th scope="col">Permissions</th>`}
                    <${IfWritable}><td /><//>
                  </tr>
                </thead>
                <tbody>
                  ${shown
                    .slice(0, maxRows)
                    .map(
                      (entry) =>
                        html`<${UserRow} key=${entry.user} ...${entry} onAction=${(action) => setDialog({ action, user: entry.user })} />`,
                    )}
                </tbody>
              </table>
            </div>
            <${RowCount} total=${shown.length} />
          `
        : html`
            <${Empty} icon="key-round" title=${data.length ? "No matching users." : "There are no users yet."}>
              ${data.length === 0 && html`<p>Users can log in on listeners with SASL and a SCRAM mechanism.</p>`}
            <//>
          `
    }
    ${action === "password" && html`<${SetPassword} user=${user} users=${data} onClose=${close} />`}
    ${
      action === "delete" &&
      html`
        <${GuardedDialog}
          title="Delete user ${user}?"
          action="Delete"
          danger
          path="users"
          method="DELETE"
          bodyOf=${() => ({ user })}
          onClose=${close}
        >
          <p>The user can no longer log in. Open connections, ACLs and quotas remain.</p>
        <//>
      `
    }
  `;
}
