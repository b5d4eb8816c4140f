import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { TopicCharts } from "./charts.js";
import { TopicGroups } from "./groups.js";
import { DeadLetters, isDeadLetterTopic } from "./dead_letters.js";
import {
  Dialog,
  Field,
  Figure,
  Settings,
  Spread,
  Tabs,
  ErrorMessage,
  Loading,
  IfWritable,
  html,
  to,
} from "./components.js";
import { updateRates, rateOf, ratesOf } from "./rates.js";
import { Records } from "./records.js";
import { Produce } from "./produce.js";
import { Schedule } from "./schedule.js";
import { Tiers } from "./tiers.js";
import { recordsIn, spreadOf, total } from "./topics.js";
import { brief, bytes, count, measured } from "./format.js";

const commonTabs = {
  records: "Records",
  charts: "Charts",
  partitions: "Partitions",
  groups: "Groups",
  settings: "Settings",
};

function Partitions({ topic }) {
  const rates = ratesOf(topic.topic);
  return html`
    <div class="wide">
      <table>
        <thead>
          <tr>
            <th scope="col" class="number">Partition</th>
            <th scope="col" class="number">Leader</th>
            <th scope="col" class="extra">Replicas</th>
            <th scope="col" class="extra">ISR</th>
            <th scope="col" class="number extra">Start offset</th>
            <th scope="col" class="number">End offset</th>
            <th scope="col" class="number">Per second</th>
            <th scope="col" class="number">${topic.tiered ? "On disk" : "Size"}</th>
          </tr>
        </thead>
        <tbody>
          ${topic.partitions.map(
            (p) => html`
              <tr key=${p.partition}>
                <th scope="row" class="number">${p.partition}</th>
                <td class="number ${p.leader == null ? "critical" : ""}">${p.leader ?? "none"}</td>
                <td class="extra">${p.replicas.join(", ")}</td>
                <td class="extra ${p.isr.length < p.replicas.length ? "warning" : ""}">${p.isr.join(", ")}</td>
                <td class="number extra">${count(p.start_offset)}</td>
                <td class="number">${count(p.end_offset)}</td>
                <td class="number">${measured(rates[p.partition])}</td>
                <td class="number">${bytes(p.size_bytes)}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
  `;
}

export function Topic({ name, tab: chosen, query }) {
  const path = `topics/${encodeURIComponent(name)}`;
  const { data, at, error, refresh } = usePolling(path, 2000);
  const [dialog, setDialog] = useState();
  const isDeleted = error?.status === 404;
  if (!data || isDeleted)
    return html`<p><a href=${to("topics")}>Topics</a></p><h1>${name}</h1><${Loading} error=${error} />`;
  updateRates([data], at);
  const tabs = {
    ...(data.schedule && { waiting: "Pending" }),
    ...(isDeadLetterTopic(data) && { "dead-letters": "Dead letters" }),
    ...commonTabs,
    ...(data.tiered && { tiers: "Tiers" }),
  };
  const tab = chosen ?? Object.keys(tabs)[0];
  const close = () => setDialog();
  const change = async (setting, value) => {
    await callApi(path, { method: "PATCH", body: { settings: { [setting]: value } } });
    refresh();
  };
  const remove = async ({ name: typed }) => {
    if (typed !== name) return false;
    await callApi(path, { method: "DELETE" });
    location.hash = to("topics");
  };
  const records = data.partitions.reduce((sum, p) => sum + (recordsIn(p) ?? 0), 0);
  return html`
    <p><a href=${to("topics")}>Topics</a></p>
    <div class="bar">
      <h1>${name}</h1>
      <span class="rest" />
      <${IfWritable}>
        <button class=${isDeadLetterTopic(data) ? "plain" : ""} onClick=${() => setDialog("write")}>
          Produce a record
        </button>
        <button class="plain" onClick=${() => setDialog("delete")}>Delete</button>
      <//>
    </div>
    <${ErrorMessage} error=${error} />
    <dl class="figures">
      <${Figure} name="Records" value=${brief(records)} />
      <${Figure} name="Per second" value=${measured(rateOf(name))} />
      <${Figure} name=${data.tiered ? "On disk" : "Size"} value=${bytes(total(data.partitions.map((p) => p.size_bytes)))} />
      <${Figure} name="Partition distribution"><${Spread} ...${spreadOf(data)} /><//>
    </dl>
    <${Tabs} label="Topic sections" path=${["topics", name]} tabs=${tabs} current=${tab} />
    ${tab === "waiting" && data.schedule && html`<${Schedule} ...${data.schedule} />`}
    ${tab === "dead-letters" && html`<${DeadLetters} topic=${name} />`}
    ${tab === "records" && html`<${Records} topic=${name} partitions=${data.partitions.length} isTiered=${data.tiered} query=${query} />`}
    ${tab === "charts" && html`<${TopicCharts} topic=${name} />`}
    ${tab === "partitions" && html`<${Partitions} topic=${data} />`}
    ${tab === "tiers" && data.tiered && html`<${Tiers} topic=${data} />`}
    ${tab === "groups" && html`<${TopicGroups} topic=${name} />`}
    ${
      tab === "settings" &&
      (data.settings
        ? html`<${Settings} settings=${data.settings} own="topic" onChange=${change} />`
        : html`<p class="quiet">Viewing the topic's settings requires the DESCRIBE_CONFIGS permission.</p>`)
    }
    ${dialog === "write" && html`<${Produce} topic=${name} onClose=${close} />`}
    ${
      dialog === "delete" &&
      html`
        <${Dialog} title="Delete ${name}?" action="Delete" danger onSubmit=${remove} onClose=${close}>
          <p>All its records will be permanently deleted. Type the topic name to confirm.</p>
          <${Field} label="Name">
            <input
              name="name"
              autocomplete="off"
              autofocus
              pattern=${name.replaceAll(".", "\\.")}
              required
              title=${name}
            />
          <//>
        <//>
      `
    }
  `;
}
