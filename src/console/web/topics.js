import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { Dialog, Field, Search, Spark, Spread, ErrorMessage, Loading, IfWritable, html, to } from "./components.js";
import { historyOf, hotPartition, updateRates, rateOf, ratesOf } from "./rates.js";
import { brief, bytes, count, measured, plural } from "./format.js";

export const recordsIn = (p) => (p.end_offset == null || p.start_offset == null ? null : p.end_offset - p.start_offset);
export const total = (numbers) => (numbers.some((n) => n == null) ? null : numbers.reduce((a, b) => a + b, 0));

/** Weights for the distribution chart: each partition's produce rate, or its record count if the topic is idle. */
export function spreadOf(topic) {
  const weights = rateOf(topic.topic) >= 1 ? ratesOf(topic.topic) : topic.partitions.map((p) => recordsIn(p) ?? 0);
  return { weights, hot: hotPartition(weights) };
}

export function stateOf(topic) {
  const offline = topic.partitions.filter((p) => p.leader == null).length;
  const underReplicated = topic.partitions.filter((p) => p.isr.length < p.replicas.length).length;
  if (offline) return { class: "critical", text: `${offline} offline` };
  return underReplicated
    ? { class: "warning", text: `${underReplicated} under-replicated` }
    : { class: "good", text: "ok" };
}

const columns = {
  Topic: (t) => t.topic,
  Partitions: (t) => t.partitions.length,
  Records: (t) => total(t.partitions.map(recordsIn)),
  "On disk": (t) => total(t.partitions.map((p) => p.size_bytes)),
  "Per second": (t) => rateOf(t.topic),
};

const extra = ["Partitions", "On disk", "Per second"]; // hidden on narrow screens

export function Topics() {
  const { data, at, error, refresh } = usePolling("topics", 2000);
  const [search, setSearch] = useState("");
  const [withInternal, setInternal] = useState(false);
  const [sorting, setSorting] = useState({ by: "Topic", sign: 1 });
  const [isCreating, setCreating] = useState(false);
  if (!data) return html`<h1>Topics</h1><${Loading} error=${error} />`;
  updateRates(data, at);
  const key = columns[sorting.by];
  const shown = data
    .filter((t) => (withInternal || !t.internal) && t.topic.toLowerCase().includes(search.toLowerCase()))
    .sort((a, b) => (key(a) < key(b) ? -1 : key(a) > key(b) ? 1 : 0) * sorting.sign);
  const sort = (by) => setSorting({ by, sign: by === sorting.by ? -sorting.sign : by === "Topic" ? 1 : -1 });
  const create = async ({ topic, partitions }) => {
    await callApi("topics", { method: "POST", body: { topic, ...(partitions && { partitions: Number(partitions) }) } });
    refresh();
  };
  return html`
    <h1>Topics</h1>
    <${ErrorMessage} error=${error} />
    <div class="bar">
      <${Search} value=${search} onInput=${setSearch} label="Find a topic" />
      <label>
        <input type="checkbox" checked=${withInternal} onInput=${(e) => setInternal(e.target.checked)} />${" "}
        Show internal topics
      </label>
      <span class="rest" />
      <${IfWritable}><button onClick=${() => setCreating(true)}>Create a topic</button><//>
    </div>
    <div class="wide">
      <table>
        <thead>
          <tr>
            ${Object.keys(columns).map(
              (name) => html`
                <th
                  scope="col"
                  class=${name === "Topic" ? "" : `number ${extra.includes(name) ? "extra" : ""}`}
                  aria-sort=${sorting.by === name ? (sorting.sign > 0 ? "ascending" : "descending") : null}
                >
                  <button class="sort" onClick=${() => sort(name)}>${name}</button>
                </th>
              `,
            )}
            <td class="extra" />
            <th scope="col">Distribution</th>
            <th scope="col">State</th>
          </tr>
        </thead>
        <tbody>
          ${shown.slice(0, 500).map((t) => {
            const spread = spreadOf(t);
            const state = stateOf(t);
            return html`
              <tr key=${t.topic}>
                <th scope="row"><a href=${to("topics", t.topic)}>${t.topic}</a></th>
                <td class="number extra">${t.partitions.length}</td>
                <td class="number">${brief(columns.Records(t))}</td>
                <td class="number extra">${bytes(columns["On disk"](t))}</td>
                <td class="number extra">${measured(rateOf(t.topic))}</td>
                <td class="extra"><${Spark} values=${historyOf(t.topic)} label="Recent throughput" /></td>
                <td>
                  <${Spread} ...${spread} />
                  ${
                    spread.hot &&
                    html`
                      ${" "}
                      <span class="warning">
                        partition ${spread.hot.partition}: ${Math.round(spread.hot.share * 100)}%
                      </span>
                    `
                  }
                </td>
                <td class=${state.class}>${state.text}</td>
              </tr>
            `;
          })}
        </tbody>
      </table>
    </div>
    <p class="quiet" role="status">
      ${
        shown.length === 0
          ? data.length
            ? "No matching topics."
            : "No topics are visible to this user yet."
          : `${plural(shown.length, "topic")}${shown.length > 500 ? `, of which ${count(500)} are shown` : ""}`
      }
    </p>
    ${
      isCreating &&
      html`
        <${Dialog} title="Create a topic" action="Create" onSubmit=${create} onClose=${() => setCreating(false)}>
          <${Field} label="Name">
            <input
              name="topic"
              required
              autofocus
              pattern="[A-Za-z0-9._\\-]{1,249}"
              title="Letters, digits, dots, underscores and hyphens"
            />
          <//>
          <${Field}
            label="Partitions"
            hint="Leave empty to use num.partitions. Records with the same key stay in one partition, in order."
          >
            <input name="partitions" type="number" min="1" max="10000" />
          <//>
        <//>
      `
    }
  `;
}
