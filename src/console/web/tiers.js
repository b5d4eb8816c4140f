// Shows where the records of a tiered topic are: only in the store, in both places, or only on the brokers' disks.
import { session, usePolling } from "./api.js";
import { html, to } from "./components.js";
import { StoreProblems, uploadLag } from "./store.js";
import { brief, bytes, count } from "./format.js";

const places = { remote: "Remote only", both: "Both", local: "Local only" };
const columnClass = (place) => (place === "both" ? "number extra" : "number");

/** Records by place, or null if an offset is unknown. */
function recordsByPlace(p) {
  if ([p.start_offset, p.local_start_offset, p.uploaded_end_offset, p.end_offset].includes(null)) return null;
  const between = (from, to) => Math.max(0, to - from); // the offsets are not from the same instant
  return {
    remote: between(p.start_offset, p.local_start_offset),
    both: between(p.local_start_offset, p.uploaded_end_offset),
    local: between(p.uploaded_end_offset, p.end_offset),
  };
}

function Places({ records }) {
  const label = Object.entries(places)
    .map(([place, name]) => `${name}: ${count(records[place])}`)
    .join(", ");
  return html`
    <span class="places" role="img" aria-label=${label} title=${label}>
      ${Object.keys(places).map(
        (place) => records[place] > 0 && html`<i class=${place} style=${{ flexGrow: records[place] }} />`,
      )}
    </span>
  `;
}

/** `status` is exact, but exists only for the partitions that the console's broker leads. */
function PartitionRow({ partition: p, status }) {
  const records = recordsByPlace(p);
  const localRecords = records ? records.both + records.local : 0;
  const estimate = (n) =>
    localRecords > 0 && p.size_bytes != null ? `≈ ${bytes((n * p.size_bytes) / localRecords)}` : "?";
  return html`
    <tr>
      <th scope="row" class="number">${p.partition}</th>
      <td class="extra">${records ? html`<${Places} records=${records} />` : html`<span class="warning">unknown</span>`}</td>
      ${Object.keys(places).map((place) => html`<td class=${columnClass(place)}>${brief(records?.[place])}</td>`)}
      <td class="number extra">${status ? bytes(status.log_size_bytes) : estimate(records?.remote + records?.both)}</td>
      <td class="number extra">${bytes(p.size_bytes)}</td>
      <td class="number ${status?.upload_lag_seconds > 600 ? "warning" : ""}">
        ${status ? uploadLag(status.upload_lag_bytes, status.upload_lag_seconds) : "–"}
      </td>
    </tr>
  `;
}

export function Tiers({ topic }) {
  const { data: store } = usePolling("store", 5000);
  const led = (store?.partitions ?? []).filter((p) => p.topic === topic.topic);
  const statuses = new Map(led.map((p) => [Number(p.partition), p]));
  const known = topic.partitions.map(recordsByPlace).filter(Boolean);
  const records = Object.fromEntries(
    Object.keys(places).map((place) => [place, known.reduce((n, r) => n + r[place], 0)]),
  );
  return html`
    <${StoreProblems} problems=${store?.problems} />
    <section class="card">
      <h2>Where the records are</h2>
      <${Places} records=${records} />
      <ul class="legend">
        ${Object.entries(places).map(
          ([place, name]) => html`<li><i class=${place} />${name} <b>${brief(records[place])}</b></li>`,
        )}
      </ul>
    </section>
    <div class="wide" tabindex="0">
      <table class="tiers">
        <thead>
          <tr>
            <th scope="col" class="number">Partition</th>
            <th scope="col" class="extra">Oldest to newest</th>
            ${Object.entries(places).map(([place, name]) => html`<th scope="col" class=${columnClass(place)}>${name}</th>`)}
            <th scope="col" class="number extra">In the store</th>
            <th scope="col" class="number extra">On disk</th>
            <th scope="col" class="number">Upload lag</th>
          </tr>
        </thead>
        <tbody>
          ${topic.partitions.map(
            (p) => html`<${PartitionRow} key=${p.partition} partition=${p} status=${statuses.get(p.partition)} />`,
          )}
        </tbody>
      </table>
    </div>
    <p class="quiet">
      Segments are uploaded once they are closed, so the newest records are only local. Upload lag counts the closed segments that are due.
      ${
        statuses.size < topic.partitions.length &&
        " Only a partition's leader knows its upload lag and its exact size in the store; ≈ marks an estimate."
      }
      ${session.has_store && html` <a href=${to("store")}>View the store</a>`}
    </p>
  `;
}
