import { usePolling } from "./api.js";
import { Settings, ErrorMessage, Loading, html, to } from "./components.js";
import { Findings } from "./findings.js";
import { bytes, count } from "./format.js";

function Disk({ path, offline, size_bytes: size, total_bytes: total, usable_bytes: usable }) {
  if (offline) return html`<div class="critical">${path}: offline</div>`;
  const used = total ? 1 - usable / total : null;
  return html`
    <div>
      <code>${path}</code> ${bytes(size)}
      ${
        used != null &&
        html`
          , disk ${Math.round(used * 100)}% full
          <meter min="0" max="1" high="0.85" optimum="0" value=${used} aria-label="Disk usage" />
        `
      }
    </div>
  `;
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
  if (!data) return html`<h2>Balance</h2><${Loading} error=${error} />`;
  return html`
    <h2>Balance</h2>
    <${ErrorMessage} error=${error} />
    ${
      data.findings.length > 0
        ? html`<${Findings} findings=${data.findings} isOpen />`
        : html`<p class="quiet">Nothing is moving, and no move is recommended.</p>`
    }
    ${data.moves.length > 0 && html`<${Moves} moves=${data.moves} />`}
  `;
}

export function Brokers() {
  const { data, error } = usePolling("cluster", 5000);
  const summary = usePolling("summary", 10_000);
  if (!data) return html`<h1>Brokers</h1><${Loading} error=${error} />`;
  const leaders = (id) => summary.data && (summary.data.brokers[id]?.leaders ?? 0);
  const replicas = (id) => summary.data && (summary.data.brokers[id]?.replicas ?? 0);
  return html`
    <h1>Brokers</h1>
    <${ErrorMessage} error=${error} />
    <p class="quiet">Cluster ${data.cluster}</p>
    <div class="wide">
      <table>
        <thead>
          <tr>
            <th scope="col">Broker</th>
            <th scope="col">Address</th>
            <th scope="col">Rack</th>
            <th scope="col">State</th>
            <th scope="col" class="number">Leaders</th>
            <th scope="col" class="number">Replicas</th>
            <th scope="col">Log directories</th>
          </tr>
        </thead>
        <tbody>
          ${data.brokers.map(
            (b) => html`
              <tr key=${b.broker}>
                <th scope="row">
                  <a href=${to("brokers", b.broker)}>${b.broker}</a>
                  ${b.broker === data.controller && html` <span class="tag">controller</span>`}
                </th>
                <td>${b.host}:${b.port}</td>
                <td>${b.rack ?? "–"}</td>
                <td class=${b.fenced ? "critical" : "good"}>${b.fenced ? "fenced" : "running"}</td>
                <td class="number">${count(leaders(b.broker))}</td>
                <td class="number">${count(replicas(b.broker))}</td>
                <td>${b.directories.map((d) => html`<${Disk} ...${d} />`)}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    ${data.brokers.length > 1 && data.controller != null && html`<${Balance} />`}
  `;
}

export function Broker({ name }) {
  const { data, error } = usePolling(`brokers/${encodeURIComponent(name)}`);
  return html`
    <p><a href=${to("brokers")}>Brokers</a></p>
    <h1>Broker ${name}</h1>
    ${data ? html`<${Settings} settings=${data.settings} />` : html`<${Loading} error=${error} />`}
  `;
}
