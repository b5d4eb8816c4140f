import { useState } from "./vendor/hooks.js";
import { callApi } from "./api.js";
import {
  Dialog,
  Field,
  Search,
  Spark,
  Spread,
  ErrorMessage,
  Loading,
  IfWritable,
  PageHead,
  html,
  to,
} from "./components.js";
import { Icon, Pill } from "./icons.js";
import { Pager, SortHeader, useList } from "./lists.js";
import { hotPartition, updateRates, rateOf, ratesOf } from "./rates.js";
import { brief, bytes, measured } from "./format.js";

export const recordsIn = (p) => p.records;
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
    : { class: "good", text: "healthy" };
}

export function Topics() {
  const list = useList("topics", { sort: "name" }, 2000);
  const { data, at, error, refresh } = list;
  const [isCreating, setCreating] = useState(false);
  if (!data) return html`<${PageHead} title="Topics" /><${Loading} error=${error} />`;
  updateRates(data.items, at);
  const create = async ({ topic, partitions }) => {
    await callApi("topics", { method: "POST", body: { topic, ...(partitions && { partitions: Number(partitions) }) } });
    refresh();
  };
  return html`
    <${PageHead} title="Topics">
      <${IfWritable}><button onClick=${() => setCreating(true)}><${Icon} name="plus" />Create a topic</button><//>
    <//>
    <${ErrorMessage} error=${error} />
    <div class="bar">
      <${Search} ...${list.search} label="Find a topic" />
      <label>
        <input type="checkbox" onInput=${(e) => list.change({ internal: Number(e.target.checked) })} />${" "}
        Show internal topics
      </label>
    </div>
    <div class="wide" hidden=${data.matching === 0}>
      <table>
        <thead>
          <tr>
            <${SortHeader} list=${list} by="name">Topic<//>
            <${SortHeader} list=${list} by="partitions" class="number extra">Partitions<//>
            <${SortHeader} list=${list} by="records" class="number">Records<//>
            <${SortHeader} list=${list} by="size" class="number extra">On disk<//>
            <${SortHeader} list=${list} by="rate" class="number extra">Per second<//>
            <td class="extra" />
            <th scope="col" class="extra">Distribution</th>
            <${SortHeader} list=${list} by="state">State<//>
          </tr>
        </thead>
        <tbody>
          ${data.items.map((t) => {
            const spread = spreadOf(t);
            const state = stateOf(t);
            return html`
              <tr key=${t.topic}>
                <th scope="row"><a href=${to("topics", t.topic)}>${t.topic}</a></th>
                <td class="number extra">${t.partitions.length}</td>
                <td class="number">${t.partitions.some((p) => p.records_is_estimate) && "~"}${brief(total(t.partitions.map(recordsIn)))}</td>
                <td class="number extra">${bytes(total(t.partitions.map((p) => p.size_bytes)))}</td>
                <td class="number extra">${measured(t.rate)}</td>
                <td class="extra"><${Spark} values=${t.recent} label="Recent throughput" /></td>
                <td class="extra">
                  <${Spread} ...${spread} />
                  ${
                    spread.hot &&
                    html`
                      ${" "}
                      <${Pill} tone="warning" icon="flame">
                        partition ${spread.hot.partition}: ${Math.round(spread.hot.share * 100)}%
                      <//>
                    `
                  }
                </td>
                <td><${Pill} tone=${state.class}>${state.text}<//></td>
              </tr>
            `;
          })}
        </tbody>
      </table>
    </div>
    <${Pager} list=${list} noun="topic" none="No topics are visible to this user yet." />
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
