// A dialog for changes to ACLs, users and quotas. If the node warns that a change would lock somebody out, the dialog
// shows the warning and asks again.
import { useState } from "./vendor/hooks.js";
import { callApi } from "./api.js";
import { Dialog, html } from "./components.js";
import { Banner } from "./icons.js";

/** `bodyOf` turns the form's fields into the body of the request. */
export function GuardedDialog({ title, action, danger, path, method, bodyOf, onClose, children }) {
  const [lockouts, setLockouts] = useState();
  const submit = async (fields) => {
    const response = await callApi(path, { method, body: { ...bodyOf(fields), confirmed: !!lockouts } });
    setLockouts(response.lockouts);
    return !response.lockouts;
  };
  return html`
    <${Dialog}
      title=${title}
      action=${lockouts ? `${action} anyway` : action}
      danger=${danger || !!lockouts}
      onSubmit=${submit}
      onClose=${onClose}
    >
      <div onInput=${() => setLockouts()}>${children}</div>
      ${
        lockouts &&
        html`
          <${Banner} tone="critical" title="This can cause a lockout. Nothing has changed yet.">
            ${lockouts.map((text) => html`<p>${text}</p>`)}
            <label><input type="checkbox" name="understood" required /> I understand</label>
          <//>
        `
      }
    <//>
  `;
}
