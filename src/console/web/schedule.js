// Shows a schedule topic's pending records, and why due records are not being delivered.
import { html, to } from "./components.js";
import { count, time } from "./format.js";

export function Schedule({ target, partitions }) {
  const reasons = (field, text) =>
    partitions
      .filter((p) => p[field])
      .map((p) => html`<p class="trouble"><b>Partition ${p.partition} ${text}:</b> ${p[field]}</p>`);
  return html`
    ${target && html`<p>Each record is delivered to <a href=${to("topics", target)}>${target}</a> when it is due.</p>`}
    ${reasons("stall", "is stalled")}
    ${reasons("first_undeliverable", "has undeliverable records")}
    <div class="wide" tabindex="0">
      <table class="schedule">
        <thead>
          <tr>
            <th scope="col" class="number">Partition</th>
            <th scope="col" class="number">Pending</th>
            <th scope="col" class="number">Due</th>
            <th scope="col" class="number extra">Undeliverable</th>
            <th scope="col" class="number extra">Expired</th>
            <th scope="col">Next due</th>
          </tr>
        </thead>
        <tbody>
          ${partitions.map(
            (p) => html`
              <tr key=${p.partition}>
                <th scope="row" class="number">${p.partition}</th>
                <td class="number">${count(p.waiting)}</td>
                <td class="number">${count(p.due)}</td>
                <td class="number extra ${p.undeliverable ? "warning" : ""}">${count(p.undeliverable)}</td>
                <td class="number extra">${count(p.expired)}</td>
                <td>${time(p.next_due_ms)}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    ${
      partitions.some((p) => p.awaits_group) &&
      html`<p class="quiet">Due records are waiting for offset commits from the group in moldau.schedule.group.</p>`
    }
  `;
}
