// A topic's partitions: their state, their replicas, and their share of the records, with the hot partition marked.
import { html } from "./components.js";
import { Pill } from "./icons.js";
import { ratesOf } from "./rates.js";
import { spreadOf } from "./topics.js";
import { bytes, count, measured } from "./format.js";

function PartitionState({ leader, replicas, isr, minIsr }) {
  if (leader == null) return html`<${Pill} tone="critical">offline<//>`;
  if (isr.length >= replicas.length) return html`<${Pill} tone="good">in sync<//>`;
  const isRejecting = isr.length < minIsr;
  return html`
    <${Pill} tone=${isRejecting ? "critical" : "warning"} title=${isRejecting ? "Fewer than min.insync.replicas" : undefined}>
      ${isr.length} of ${replicas.length} in sync
    <//>
  `;
}

function Replicas({ leader, replicas, isr }) {
  return replicas.map((broker) => {
    const role = broker === leader ? "leader" : isr.includes(broker) ? "follower" : "missing";
    const text = { leader: "leader", follower: "in sync", missing: "not in sync" }[role];
    return html`
      <span class="replica ${role}" title="Broker ${broker}: ${text}">${broker}<span class="unseen"> ${text}, </span></span>
    `;
  });
}

export function Partitions({ topic }) {
  const rates = ratesOf(topic.topic);
  const { weights, hot } = spreadOf(topic);
  const minIsr = Number(topic.settings?.["min.insync.replicas"]?.value ?? 1);
  const total = weights.reduce((a, b) => a + b, 0) || 1;
  const top = weights.reduce((a, b) => Math.max(a, b), 0) || 1;
  return html`
    <div class="wide" tabindex="0">
      <table class="partitions">
        <thead>
          <tr>
            <th scope="col">Partition</th>
            <th scope="col">State</th>
            <th scope="col" class="extra">Replicas</th>
            <th scope="col">Share of records</th>
            <th scope="col" class="number extra">Per second</th>
            <th scope="col" class="number extra">Start offset</th>
            <th scope="col" class="number extra">End offset</th>
            <th scope="col" class="number extra">${topic.tiered ? "On disk" : "Size"}</th>
          </tr>
        </thead>
        <tbody>
          ${topic.partitions.map((p) => {
            const weight = weights[p.partition] ?? 0;
            const isHot = hot?.partition === p.partition;
            return html`
              <tr key=${p.partition} class=${isHot ? "hot" : ""}>
                <th scope="row">${p.partition} ${isHot && html`<${Pill} tone="warning" icon="flame">hot<//>`}</th>
                <td><${PartitionState} ...${p} minIsr=${minIsr} /></td>
                <td class="extra"><${Replicas} ...${p} /></td>
                <td>
                  <span class="share"><i style=${{ width: `${(weight / top) * 100}%` }} /></span>
                  ${Math.round((weight / total) * 100)}%
                </td>
                <td class="number extra">${measured(rates[p.partition])}</td>
                <td class="number extra">${count(p.start_offset)}</td>
                <td class="number extra">${count(p.end_offset)}</td>
                <td class="number extra">${bytes(p.size_bytes)}</td>
              </tr>
            `;
          })}
        </tbody>
      </table>
    </div>
    <p class="quiet extra">A filled replica is the leader. A crossed-out replica is not in the ISR.</p>
  `;
}
