// The mirrors of this cluster: how far each topic is copied, and why it is not. The command changes them.
import { sentence, usePolling } from "./api.js";
import {
  Command,
  Empty,
  ErrorMessage,
  Figure,
  Loading,
  PageHead,
  RowCount,
  command,
  html,
  maxRows,
  to,
} from "./components.js";
import { Pill } from "./icons.js";
import { count, duration, plural } from "./format.js";

const tones = { MIRRORING: "good", WAITING: "warning", PAUSED: "warning", FAILED: "critical" };
const State = ({ state }) => html`<${Pill} tone=${tones[state]}>${state[0] + state.slice(1).toLowerCase()}<//>`;
const unlessStopped = (entry, text) => (entry.state === "STOPPED" ? "–" : text);
const behind = (entry) => unlessStopped(entry, entry.lag_ms > 0 ? duration(entry.lag_ms / 1000) : "nothing");

function Troubles({ mirror }) {
  const byReason = new Map();
  for (const topic of mirror.topics)
    for (const { partition, reason } of topic.partitions)
      if (reason) (byReason.get(reason) ?? byReason.set(reason, []).get(reason)).push(`${topic.name}-${partition}`);
  return html`
    ${[...byReason]
      .slice(0, 10)
      .map(
        ([reason, [first, ...others]]) =>
          html`<p class="trouble"><b>${first}${others.length > 0 && ` and ${count(others.length)} more`}:</b> ${sentence(reason)}</p>`,
      )}
    ${mirror.sync_error && html`<p class="trouble">${sentence(mirror.sync_error)}</p>`}
    ${mirror.late_records > 0 && html`<p class="trouble">The source has ${plural(mirror.late_records, "record")} that came after the stop.</p>`}
    ${mirror.notes.length > 0 && html`<div class="trouble"><b>Left out:</b><ul>${mirror.notes.map((note) => html`<li>${note}</li>`)}</ul></div>`}
  `;
}

function Mirror({ mirror }) {
  const topics = mirror.topics.toSorted((a, b) => b.lag_ms - a.lag_ms);
  return html`
    <h2 class="section">${mirror.name} <${State} state=${mirror.state} /></h2>
    <p>From <code class="value">${mirror.settings["bootstrap.servers"]}</code></p>
    <${Troubles} mirror=${mirror} />
    <dl class="figures">
      <${Figure} name="Copied" value=${unlessStopped(mirror, `${mirror.copied_percent}%`)} />
      <${Figure} name="Lag" value=${unlessStopped(mirror, count(mirror.lag))} />
      <${Figure} name="Behind by" value=${behind(mirror)} />
      <${Figure} name="Last contact" value=${mirror.contact_age_ms < 0 ? "never" : `${duration(mirror.contact_age_ms / 1000)} ago`} />
    </dl>
    <div class="wide">
      <table aria-label="Topics of ${mirror.name}">
        <thead>
          <tr>
            <th scope="col">Topic</th>
            <th scope="col">State</th>
            <th scope="col" class="number extra">Partitions</th>
            <th scope="col" class="number extra">Copied</th>
            <th scope="col" class="number">Lag</th>
            <th scope="col" class="number extra">Behind by</th>
          </tr>
        </thead>
        <tbody>
          ${topics.slice(0, maxRows).map(
            (topic) => html`
              <tr key=${topic.name}>
                <th scope="row"><a href=${to("topics", topic.name)}>${topic.name}</a></th>
                <td><${State} state=${topic.state} /></td>
                <td class="number extra">${count(topic.partition_count)}</td>
                <td class="number extra">${unlessStopped(topic, `${topic.copied_percent}%`)}</td>
                <td class="number">${unlessStopped(topic, count(topic.lag))}</td>
                <td class="number extra">${behind(topic)}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    <${RowCount} total=${topics.length} />
  `;
}

export function Mirrors() {
  const { data: mirrors, error } = usePolling("mirrors", 3000);
  if (!mirrors) return html`<${PageHead} title="Mirrors" /><${Loading} error=${error} />`;
  return html`
    <${PageHead} title="Mirrors" />
    <${ErrorMessage} error=${error} />
    ${mirrors.map((mirror) => html`<${Mirror} key=${mirror.name} mirror=${mirror} />`)}
    ${
      mirrors.length === 0 &&
      html`
        <${Empty} icon="arrow-right" title="No mirrors">
          <p>A mirror copies another Kafka cluster into this one, with the same offsets.</p>
          <${Command} text=${command("moldau mirror create NAME --from HOST:PORT")} />
        <//>
      `
    }
  `;
}
