import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { TopicCharts } from "./charts.js";
import { TopicGroups } from "./groups.js";
import { DeadLetters, isDeadLetterTopic } from "./dead_letters.js";
import {
  DeleteButton,
  Dialog,
  Empty,
  Field,
  Figure,
  PageHead,
  Spread,
  Tabs,
  ErrorMessage,
  Loading,
  IfWritable,
  html,
  to,
} from "./components.js";
import { Icon, Pill } from "./icons.js";
import { Partitions } from "./partitions.js";
import { updateRates, rateOf } from "./rates.js";
import { Records } from "./records.js";
import { Produce } from "./produce.js";
import { Schedule } from "./schedule.js";
import { Settings } from "./settings.js";
import { Tiers } from "./tiers.js";
import { recordsIn, spreadOf, stateOf, total } from "./topics.js";
import { brief, bytes, count, measured } from "./format.js";

const commonTabs = {
  records: "Records",
  charts: "Charts",
  partitions: "Partitions",
  groups: "Groups",
  settings: "Settings",
};

/** On a phone, the record filters would fill the screen, so they appear only on request. */
function FoldedFilters({ isSet, children }) {
  const [isOpen, setOpen] = useState(false);
  return html`
    <div class="filters ${isOpen ? "" : "folded"}">
      <button class="plain phone" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>
        <${Icon} name="search" />${isSet ? "Filtered" : "Filter"}
      </button>
      ${children}
    </div>
  `;
}

export function Topic({ name, tab: chosen, query }) {
  const path = `topics/${encodeURIComponent(name)}`;
  const { data, at, error, refresh } = usePolling(path, 2000);
  const [dialog, setDialog] = useState();
  const isDeleted = error?.status === 404;
  if (!data || isDeleted) return html`<${PageHead} parent="Topics" title=${name} /><${Loading} error=${error} />`;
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
  const state = stateOf(data);
  const spread = spreadOf(data);
  const status = html`
    <${Pill} tone=${state.class}>${state.text}<//>
    ${spread.hot && html`<${Pill} tone="warning" icon="flame">partition ${spread.hot.partition} is hot<//>`}
  `;
  return html`
    <${PageHead} parent="Topics" title=${name} status=${status}>
      <${IfWritable}>
        <button class=${isDeadLetterTopic(data) ? "plain" : ""} onClick=${() => setDialog("write")}>
          <${Icon} name="send" /><span>Produce a record</span>
        </button>
        <${DeleteButton} onClick=${() => setDialog("delete")} />
      <//>
    <//>
    <${ErrorMessage} error=${error} />
    <dl class="figures afterword">
      <${Figure} name="Records" value=${brief(records)} />
      <${Figure} name="Per second" value=${measured(rateOf(name))} />
      <${Figure} name=${data.tiered ? "On disk" : "Size"} value=${bytes(total(data.partitions.map((p) => p.size_bytes)))} />
      <${Figure} name="Partitions" value=${count(data.partitions.length)}>
        ${data.partitions.length > 1 && html`<${Spread} ...${spread} />`}
      <//>
    </dl>
    <${Tabs} label="Topic sections" path=${["topics", name]} tabs=${tabs} current=${tab} />
    ${tab === "waiting" && data.schedule && html`<${Schedule} ...${data.schedule} />`}
    ${tab === "dead-letters" && html`<${DeadLetters} topic=${name} />`}
    ${
      tab === "records" &&
      html`
        <${FoldedFilters} isSet=${!!query}>
          <${Records} topic=${name} partitions=${data.partitions.length} isTiered=${data.tiered} query=${query} />
        <//>
      `
    }
    ${tab === "charts" && html`<${TopicCharts} topic=${name} />`}
    ${tab === "partitions" && html`<${Partitions} topic=${data} />`}
    ${tab === "tiers" && data.tiered && html`<${Tiers} topic=${data} />`}
    ${tab === "groups" && html`<${TopicGroups} topic=${name} />`}
    ${
      tab === "settings" &&
      (data.settings
        ? html`<${Settings} settings=${data.settings} scope="topic" onChange=${change} />`
        : html`<${Empty} icon="lock" title="Viewing the topic's settings requires the DESCRIBE_CONFIGS permission." />`)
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
