import { useState } from "./vendor/hooks.js";
import { ask, useLive } from "./api.js";
import { Findings, NotExamined } from "./findings.js";
import { LagTime, noGroup } from "./groups.js";
import { Command, Field, Figure, Spark, Trouble, Waiting, Writes, command, html, to } from "./parts.js";
import { historyOf, historyOfAll, note, rateOf } from "./rates.js";
import { brief, bytes, count, measured, plural } from "./words.js";

const order = { critical: 0, warning: 1, notice: 2 };

function Doctor({ doctor }) {
  if (!doctor.data) return doctor.error ? html`<${Trouble} error=${doctor.error} />` : html`<p class="quiet" role="status">The doctor is looking …</p>`;
  const found = [...doctor.data.findings].sort((a, b) => order[a.severity] - order[b.severity]);
  const missed = doctor.data.not_examined;
  return html`${found.length === 0 && html`<p class=${missed.length ? "" : "good"}>Healthy${missed.length > 0 && ", as far as could be examined"}: the doctor has found nothing.</p>`}
    ${found.length > 0 && html`<${Findings} findings=${found.slice(0, 20)} />`}
    ${found.length > 20 && html`<p class="quiet">And ${found.length - 20} more: <code>${command("moldau doctor")}</code></p>`}
    <${NotExamined} of=${missed} />`;
}

function FirstMessage() {
  const [error, setError] = useState();
  const submit = async (event) => {
    event.preventDefault();
    const { topic, value } = Object.fromEntries(new FormData(event.target));
    try {
      await ask("topics", { method: "POST", body: { topic } });
      await ask(`topics/${encodeURIComponent(topic)}/records`, { method: "POST", body: { value } });
      location.hash = to("topics", topic);
    } catch (failure) {
      setError(failure);
    }
  };
  return html`<section class="card"><h2>Write the first record</h2>
    <form class="bar" onSubmit=${submit}>
      <${Field} label="Topic"><input name="topic" value="hello" required /><//>
      <${Field} label="Record"><input name="value" value="Hello, world" required /><//>
      <button>Write</button>
    </form><${Trouble} error=${error} /><${Command} text="echo 'Hello, world' | moldau produce hello" /></section>`;
}

export function Overview() {
  const topics = useLive("topics", 2000);
  const groups = useLive("groups", 5000);
  const cluster = useLive("cluster", 10_000);
  const doctor = useLive("doctor", 60_000);
  if (!topics.data) return html`<${Waiting} error=${topics.error} />`;
  note(topics.data, topics.at);
  const own = topics.data.filter((t) => !t.internal);
  const partitions = topics.data.flatMap((t) => t.partitions);
  const offline = partitions.filter((p) => p.leader == null).length;
  const short = partitions.filter((p) => p.isr.length < p.replicas.length).length;
  const rates = own.map((t) => rateOf(t.topic)).filter((r) => r != null);
  const rate = own.length > 0 && rates.length === 0 ? null : rates.reduce((a, b) => a + b, 0);
  const busiest = own.filter((t) => rateOf(t.topic) > 0).sort((a, b) => rateOf(b.topic) - rateOf(a.topic)).slice(0, 5);
  const behind = (groups.data ?? []).filter((g) => g.lag > 0).sort((a, b) => b.lag - a.lag).slice(0, 5);
  const sizes = partitions.map((p) => p.size_bytes).filter((s) => s != null); // a user may not see them
  const size = partitions.length > 0 && sizes.length === 0 ? null : sizes.reduce((a, b) => a + b, 0);
  const urgent = (doctor.data?.findings ?? []).filter((f) => f.severity === "critical").length;
  const [tone, verdict] = offline ? ["critical", `${plural(offline, "partition")} without a leader`]
    : short ? ["warning", `${plural(short, "partition")} with missing replicas`]
    : urgent ? ["critical", `All partitions are served, but the doctor has found ${plural(urgent, "critical problem")}`]
    : partitions.length === 0 ? ["", "There is no topic yet"]
    : ["good", "All partitions are served"];
  const isExamined = offline || short || doctor.data || doctor.error;
  return html`<h1>Overview</h1>
    <${Trouble} error=${topics.error ?? cluster.error} />
    <p class="verdict ${isExamined ? tone : ""}">${verdict}.${!isExamined && " The doctor is still looking …"}</p>
    <dl class="figures">
      <${Figure} name="Records a second" value=${measured(rate)}><${Spark} values=${historyOfAll(own.map((t) => t.topic))} label="The last minutes" /><//>
      <${Figure} name="Topics" value=${count(own.length)} />
      <${Figure} name="Partitions" value=${count(own.reduce((n, t) => n + t.partitions.length, 0))} />
      <${Figure} name="Groups" value=${count(groups.data?.length)} />
      <${Figure} name="Brokers" value=${count(cluster.data?.brokers.length)} />
      <${Figure} name="On disk" value=${bytes(size)} />
    </dl>
    ${own.length === 0 && html`<${Writes}><${FirstMessage} /><//>`}
    <section class="card"><h2>What the doctor says</h2><${Doctor} doctor=${doctor} /></section>
    <div class="halves">
      <section class="card"><h2>Busiest topics</h2>
        ${busiest.length ? html`<div class="scrolls"><table><tbody>${busiest.map((t) => html`<tr key=${t.topic}><th scope="row"><a href=${to("topics", t.topic)}>${t.topic}</a></th>
          <td><${Spark} values=${historyOf(t.topic)} label="The last minutes" /></td><td class="number">${brief(rateOf(t.topic))}/s</td></tr>`)}</tbody></table></div>` : html`<p class="quiet">${rate == null ? "Measuring …" : "Nobody writes at the moment."}</p>`}
      </section>
      <section class="card"><h2>Groups that are behind</h2><${Trouble} error=${groups.error} />
        ${behind.length ? html`<div class="scrolls"><table><tbody>${behind.map((g) => html`<tr key=${g.group}><th scope="row"><a href=${to("groups", g.group)}>${g.group}</a></th>
          <td class="number">${plural(g.lag, "record")}</td><td class="number"><${LagTime} group=${g.group} /></td></tr>`)}</tbody></table></div>` : html`<p class="quiet">${groups.data?.length === 0 ? noGroup() : groups.data?.some((g) => g.lag == null) ? "The lag of some groups is unknown." : groups.data ? "Every group has read everything." : !groups.error && "Loading …"}</p>`}
      </section>
    </div>`;
}
