import { usePolling } from "./api.js";
import { ErrorMessage, Loading, PageHead, html, to } from "./components.js";
import { Findings } from "./findings.js";
import { missingBrokers, useHealth } from "./health.js";
import { Pill } from "./icons.js";
import { Settings } from "./settings.js";
import { bytes, count } from "./format.js";

function Disk({ path, offline, size_bytes: size, total_bytes: total, usable_bytes: usable }) {
  if (offline)
    return html`<div class="disk"><${Pill} tone="critical">offline<//><small><code>${path}</code></small></div>`;
  const used = total ? 1 - usable / total : null;
  return html`
    <div class="disk">
      ${used != null && html`<meter min="0" max="1" high="0.85" optimum="0" value=${used} aria-label="Disk usage" />`}
      ${bytes(size)}${used != null && html`<span class="quiet">, disk ${Math.round(used * 100)}% full</span>`}
      <small><code>${path}</code></small>
    </div>
  `;
}

function BrokerState({ broker, fenced }) {
  const { brokers } = useHealth();
  if (fenced) return html`<${Pill} tone="critical" title="The controller has fenced this broker">down<//>`;
  return missingBrokers(brokers).includes(broker)
    ? html`<${Pill} tone="critical">not responding<//>`
    : html`<${Pill} tone="good">running<//>`;
}

function Moves({ moves }) {
  return html`
    <div class="wide">
      <table aria-label="Moves in progress">
        <thead>
          <tr>
            <th scope="col">Partition</th>
            <th scope="col">From broker</th>
            <th scope="col">To broker</th>
            <th scope="col" class="number">Size</th>
            <th scope="col">Copied</th>
          </tr>
        </thead>
        <tbody>
          ${moves.map(
            (m) => html`
              <tr key=${`${m.topic}-${m.partition}`}>
                <th scope="row"><a href=${to("topics", m.topic)}>${m.topic}-${m.partition}</a></th>
                <td>${m.removing.join(", ") || "–"}</td>
                <td>${m.adding.join(", ") || "–"}</td>
                <td class="number">${bytes(m.size_bytes)}</td>
                <td><progress max="100" value=${m.copied_percent} aria-label="Copied" /> ${m.copied_percent}%</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
  `;
}

function Balance() {
  const { data, error } = usePolling("balance", 5000);
  if (!data) return html`<h2 class="section">Balance</h2><${Loading} error=${error} />`;
  return html`
    <section class="card">
      <h2>Balance</h2>
      <${ErrorMessage} error=${error} />
      ${
        data.findings.length > 0
          ? html`<${Findings} findings=${data.findings} isOpen />`
          : html`<p class="quiet">Nothing is moving, and no move is recommended.</p>`
      }
    </section>
    ${data.moves.length > 0 && html`<${Moves} moves=${data.moves} />`}
  `;
}

export function Brokers() {
  const { data, error } = usePolling("cluster", 5000);
  const summary = usePolling("summary", 10_000);
  if (!data) return html`<${PageHead} title="Brokers" /><${Loading} error=${error} />`;
  const leaders = (id) => summary.data && (summary.data.brokers[id]?.leaders ?? 0);
  const replicas = (id) => summary.data && (summary.data.brokers[id]?.replicas ?? 0);
  return html`
    <${PageHead} title="Brokers" about="Cluster ${data.cluster}" />
    <${ErrorMessage} error=${error} />
    <div class="wide">
      <table>
        <thead>
          <tr>
            <th scope="col">Broker</th>
            <th scope="col">State</th>
            <th scope="col" class="extra">Address</th>
            <th scope="col" class="extra">Rack</th>
            <th scope="col" class="number">Leaders</th>
            <th scope="col" class="number extra">Replicas</th>
            <th scope="col" class="extra">Log directories</th>
          </tr>
        </thead>
        <tbody>
          ${data.brokers.map(
            (b) => html`
              <tr key=${b.broker}>
                <th scope="row">
                  <a href=${to("brokers", b.broker)}>Broker ${b.broker}</a>
                  ${b.broker === data.controller && html` <${Pill} tone="accent">controller<//>`}
                </th>
                <td><${BrokerState} broker=${b.broker} fenced=${b.fenced} /></td>
                <td class="extra"><code>${b.host}:${b.port}</code></td>
                <td class="extra">${b.rack ?? "–"}</td>
                <td class="number">${count(leaders(b.broker))}</td>
                <td class="number extra">${count(replicas(b.broker))}</td>
                <td class="extra">${b.directories.map((d) => html`<${Disk} ...${d} />`)}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    <p class="quiet">Leaders and replicas include those of internal topics.</p>
    ${data.brokers.length > 1 && data.controller != null && html`<${Balance} />`}
  `;
}

export function Broker({ name }) {
  const { data, error } = usePolling(`brokers/${encodeURIComponent(name)}`);
  return html`
    <${PageHead} parent="Brokers" title="Broker ${name}" />
    ${data ? html`<${Settings} settings=${data.settings} scope="broker" />` : html`<${Loading} error=${error} />`}
  `;
}
