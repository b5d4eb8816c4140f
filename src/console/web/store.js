// The object store of tiered storage. Every figure is this broker's own: it knows neither the requests of other
// brokers nor the sizes of the partitions that they lead.
import { useRef } from "./vendor/hooks.js";
import { sentence, session, usePolling } from "./api.js";
import { ErrorMessage, Figure, Loading, PageHead, html, to } from "./components.js";
import { Pill } from "./icons.js";
import { brief, bytes, count, duration, measured, plural } from "./format.js";

// List prices of Amazon S3 Standard in us-east-1, in US dollars.
const dollarsPerGibMonth = 0.023;
const operations = {
  put: { purpose: "uploads", dollarsPerThousand: 0.005 },
  get: { purpose: "downloads, and checks before local segments are deleted", dollarsPerThousand: 0.0004 },
  head: { purpose: "checks of the backup", dollarsPerThousand: 0.0004 },
  list: { purpose: "checks of ownership, restore points and orphans", dollarsPerThousand: 0.005 },
  delete: { purpose: "retention and cleanup", dollarsPerThousand: 0 },
};
const monthMs = 730 * 3600 * 1000;
const minProjectionMs = 600_000; // the requests of a startup say nothing about a month
const rateWindowMs = 60_000;

const currency = new Intl.NumberFormat("en", { style: "currency", currency: "USD" });
const dollars = (n) => (n == null ? "–" : n > 0 && n < 0.01 ? "< $0.01" : currency.format(n));
const sumOf = (list, field) => list.reduce((sum, entry) => sum + entry[field], 0);

export const uploadLag = (lagBytes, lagSeconds) =>
  lagBytes > 0 ? `${bytes(lagBytes)}, ${duration(lagSeconds)}` : "none";

/** An outage causes an error for every partition, so only the first is shown at once. */
export function StoreProblems({ problems }) {
  if (!problems?.length) return null;
  const [first, ...others] = problems.map(sentence);
  return html`
    <div class="trouble">
      <b>Tiered storage has a problem on this broker.</b> ${first}
      ${
        others.length > 0 &&
        html`<details><summary>More errors</summary><ul>${others.map((text) => html`<li>${text}</li>`)}</ul></details>`
      }
    </div>
  `;
}

/** This broker's current errors, for pages that show nothing else of the store. */
export function CurrentStoreProblems() {
  const { data } = usePolling(session.has_store && "store/problems", 5000);
  return html`<${StoreProblems} problems=${data} />`;
}

/** Returns a function that gives an operation's requests per minute, or null before the second poll. */
function useRequestRates(store) {
  const samples = useRef([]);
  if (store?.requests && samples.current.at(-1) !== store) {
    const isRecent = (old) => old.uptime_ms < store.uptime_ms && old.uptime_ms >= store.uptime_ms - rateWindowMs;
    samples.current = [...samples.current.filter(isRecent), store];
  }
  const [first] = samples.current;
  return (name) =>
    first === store
      ? null
      : ((store.requests[name] - first.requests[name]) * 60_000) / (store.uptime_ms - first.uptime_ms);
}

function Requests({ store, rateOf, costOf }) {
  return html`
    <div class="wide" tabindex="0">
      <table aria-label="Requests">
        <thead>
          <tr>
            <th scope="col">Request</th>
            <th scope="col" class="extra">Mainly for</th>
            <th scope="col" class="number">Since startup</th>
            <th scope="col" class="number">Per minute</th>
            <th scope="col" class="number extra">Cost per month</th>
          </tr>
        </thead>
        <tbody>
          ${Object.entries(operations).map(
            ([name, { purpose }]) => html`
              <tr key=${name}>
                <th scope="row">${name.toUpperCase()}</th>
                <td class="extra quiet">${purpose}</td>
                <td class="number">${count(store.requests[name])}</td>
                <td class="number">${measured(rateOf(name))}</td>
                <td class="number extra">${dollars(costOf(name))}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
  `;
}

/** The state of the whole cluster's backup, as its coordinator reports it. */
function Backup({ backup }) {
  if (!backup || backup.error)
    return html`<p class="trouble">The state of the backup is unknown. ${backup && sentence(backup.error)}</p>`;
  if (backup.interval_ms === 0)
    return html`<p class="quiet">The backup is off: this cluster makes no restore points.</p>`;
  const hasPoint = backup.complete_point_ms >= 0;
  return html`
    <p class=${backup.is_outdated ? "trouble" : ""}>
      ${hasPoint ? html`The newest complete restore point is <b>${duration(backup.age_ms / 1000)}</b> old.` : html`<b>There is no complete restore point.</b>`}
      ${` Broker ${backup.coordinator} is to make one every ${duration(backup.interval_ms / 1000)}.`}
    </p>
    ${backup.last_error && html`<p class="trouble">Its last attempt failed: ${backup.last_error}.</p>`}
    ${
      backup.lack_count > 0 &&
      html`
        <div class="trouble">
          The newest point lacks ${plural(backup.lack_count, "partition")}:
          <ul>${backup.lacks.map((text) => html`<li>${text}</li>`)}</ul>
        </div>
      `
    }
  `;
}

function StoredTopics({ partitions }) {
  const byTopic = new Map();
  for (const p of partitions) (byTopic.get(p.topic) ?? byTopic.set(p.topic, []).get(p.topic)).push(p);
  if (byTopic.size === 0)
    return html`
      <p class="quiet">
        This broker leads no tiered partition. To tier a topic, set <code>remote.storage.enable=true</code> and <code>local.retention.ms</code>.
      </p>
    `;
  const largest = [...byTopic].sort(([, a], [, b]) => sumOf(b, "log_size_bytes") - sumOf(a, "log_size_bytes"));
  return html`
    <div class="wide">
      <table aria-label="Tiered topics">
        <thead>
          <tr>
            <th scope="col">Topic</th>
            <th scope="col" class="number extra">Partitions led here</th>
            <th scope="col" class="number extra">Segments</th>
            <th scope="col" class="number">Stored</th>
            <th scope="col" class="number">Upload lag</th>
          </tr>
        </thead>
        <tbody>
          ${largest.slice(0, 100).map(
            ([topic, led]) => html`
              <tr key=${topic}>
                <th scope="row"><a href=${to("topics", topic, "tiers")}>${topic}</a></th>
                <td class="number extra">${count(led.length)}</td>
                <td class="number extra">${brief(sumOf(led, "log_segments"))}</td>
                <td class="number">${bytes(sumOf(led, "log_size_bytes"))}</td>
                <td class="number">
                  ${uploadLag(sumOf(led, "upload_lag_bytes"), Math.max(...led.map((p) => p.upload_lag_seconds)))}
                </td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    ${largest.length > 100 && html`<p class="quiet">And ${largest.length - 100} more.</p>`}
  `;
}

export function Store() {
  const { data: store, error } = usePolling("store", 5000);
  const rateOf = useRequestRates(store);
  if (!store) return html`<${PageHead} title="Store" /><${Loading} error=${error} />`;
  if (!store.location)
    return html`
      <${PageHead} title="Store" />
      <${StoreProblems} problems=${store.problems} />
      <p class="quiet">Tiered storage is off on this broker: <code>moldau.remote.store</code> is not set.</p>
    `;
  const { totals, partitions } = store;
  const storedBytes = sumOf(partitions, "log_size_bytes");
  const storageCost = (storedBytes / 2 ** 30) * dollarsPerGibMonth;
  const canProject = store.uptime_ms >= minProjectionMs;
  const costOf = (name) =>
    canProject
      ? ((store.requests[name] / 1000) * operations[name].dollarsPerThousand * monthMs) / store.uptime_ms
      : null;
  const requestCost = Object.keys(operations).reduce((sum, name) => sum + costOf(name), 0);
  return html`
    <${PageHead} title="Store" />
    <${ErrorMessage} error=${error} />
    <p>
      <code class="value">${store.location}</code>
      ${store.endpoint && html` at <code class="value">${store.endpoint}</code>`}
      ${store.read_only && html` <${Pill} icon="lock" title="moldau.remote.read.only is set">Read-only<//>`}
    </p>
    <${StoreProblems} problems=${store.problems} />
    <h2 class="section">Backup</h2>
    <${Backup} backup=${store.backup} />
    <h2 class="section">Usage</h2>
    <p class="quiet">
      All figures are for broker ${store.broker} only: the ${plural(partitions.length, "tiered partition")} that it leads, and its requests since it started ${duration(store.uptime_ms / 1000)} ago.
    </p>
    <dl class="figures">
      <${Figure} name="Stored" value=${bytes(storedBytes)} />
      <${Figure} name="Due for upload" value=${bytes(sumOf(partitions, "upload_lag_bytes"))} />
      <${Figure} name="Uploaded" value=${bytes(totals.uploaded_bytes_total)} />
      <${Figure} name="Downloaded" value=${bytes(totals.downloaded_bytes_total)} />
      <${Figure} name="Read cache" value=${bytes(totals.cache_size_bytes)}>
        <small class="limit"> of ${bytes(store.cache_limit_bytes)}</small>
      <//>
      <${Figure} name="Est. monthly cost" value=${dollars(storageCost + requestCost)} />
    </dl>
    <h2 class="section">Topics</h2>
    <${StoredTopics} partitions=${partitions} />
    <h2 class="section">Requests</h2>
    <${Requests} store=${store} rateOf=${rateOf} costOf=${costOf} />
    <p class="quiet">
      Failed since startup: ${plural(totals.request_errors_total, "request")}, ${plural(totals.read_errors_total, "read")}.
    </p>
    <p class="quiet">
      The cost is a rough estimate at the list prices of Amazon S3 Standard in us-east-1, whatever the store: ${dollars(storageCost)} for storage${
        canProject
          ? ` and ${dollars(requestCost)} for requests, at their mean rate since startup`
          : ". Requests are added once the broker has run for ten minutes"
      }. It leaves out data transfer and the storage of restore points.
    </p>
  `;
}
