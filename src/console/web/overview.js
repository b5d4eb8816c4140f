import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { Findings, NotExamined } from "./findings.js";
import { LagTime, noGroup } from "./groups.js";
import { Command, Field, Figure, Spark, ErrorMessage, Loading, IfWritable, command, html, to } from "./components.js";
import { historyOf, historyOfAll, updateRates, rateOf } from "./rates.js";
import { CurrentStoreProblems } from "./store.js";
import { brief, bytes, count, measured, plural } from "./format.js";

const order = { critical: 0, warning: 1, notice: 2 };

function Doctor({ doctor }) {
  if (!doctor.data)
    return doctor.error
      ? html`<${ErrorMessage} error=${doctor.error} />`
      : html`<p class="quiet" role="status">Running diagnostics …</p>`;
  const found = [...doctor.data.findings].sort((a, b) => order[a.severity] - order[b.severity]);
  const skipped = doctor.data.not_examined;
  return html`
    ${
      found.length === 0 &&
      html`
        <p class=${skipped.length ? "" : "good"}>
          Healthy${skipped.length > 0 && ", as far as could be examined"}: no problems found.
        </p>
      `
    }
    ${found.length > 0 && html`<${Findings} findings=${found.slice(0, 20)} />`}
    ${
      found.length > 20 &&
      html`<p class="quiet">And ${found.length - 20} more: <code>${command("moldau doctor")}</code></p>`
    }
    <${NotExamined} skipped=${skipped} />
  `;
}

function FirstMessage() {
  const [error, setError] = useState();
  const submit = async (event) => {
    event.preventDefault();
    const { topic, value } = Object.fromEntries(new FormData(event.target));
    try {
      await callApi("topics", { method: "POST", body: { topic } });
      await callApi(`topics/${encodeURIComponent(topic)}/records`, { method: "POST", body: { value } });
      location.hash = to("topics", topic);
    } catch (failure) {
      setError(failure);
    }
  };
  return html`
    <section class="card">
      <h2>Produce your first record</h2>
      <form class="bar" onSubmit=${submit}>
        <${Field} label="Topic"><input name="topic" value="hello" required /><//>
        <${Field} label="Record"><input name="value" value="Hello, world" required /><//>
        <button>Produce</button>
      </form>
      <${ErrorMessage} error=${error} />
      <${Command} text="echo 'Hello, world' | moldau produce hello" />
    </section>
  `;
}

export function Overview() {
  const topics = usePolling("topics", 2000);
  const groups = usePolling("groups", 5000);
  const cluster = usePolling("cluster", 10_000);
  const doctor = usePolling("doctor", 60_000);
  if (!topics.data) return html`<${Loading} error=${topics.error} />`;
  updateRates(topics.data, topics.at);
  const userTopics = topics.data.filter((t) => !t.internal);
  const partitions = topics.data.flatMap((t) => t.partitions);
  const offline = partitions.filter((p) => p.leader == null).length;
  const underReplicated = partitions.filter((p) => p.isr.length < p.replicas.length).length;
  const rates = userTopics.map((t) => rateOf(t.topic)).filter((r) => r != null);
  const rate = userTopics.length > 0 && rates.length === 0 ? null : rates.reduce((a, b) => a + b, 0);
  const busiest = userTopics
    .filter((t) => rateOf(t.topic) > 0)
    .sort((a, b) => rateOf(b.topic) - rateOf(a.topic))
    .slice(0, 5);
  const lagging = (groups.data ?? [])
    .filter((g) => g.lag > 0)
    .sort((a, b) => b.lag - a.lag)
    .slice(0, 5);
  const sizes = partitions.map((p) => p.size_bytes).filter((s) => s != null); // may be hidden by ACLs
  const size = partitions.length > 0 && sizes.length === 0 ? null : sizes.reduce((a, b) => a + b, 0);
  const urgent = (doctor.data?.findings ?? []).filter((f) => f.severity === "critical").length;
  const [tone, verdict] = offline
    ? ["critical", `${plural(offline, "partition")} without a leader`]
    : underReplicated
      ? ["warning", `${plural(underReplicated, "under-replicated partition")}`]
      : urgent
        ? ["critical", `All partitions are online, but the doctor has found ${plural(urgent, "critical problem")}`]
        : partitions.length === 0
          ? ["", "There are no topics yet"]
          : ["good", "All partitions are online"];
  const isExamined = offline || underReplicated || doctor.data || doctor.error;
  return html`
    <h1>Overview</h1>
    <${ErrorMessage} error=${topics.error ?? cluster.error} />
    <p class="verdict ${isExamined ? tone : ""}">${verdict}.${!isExamined && " Diagnostics are still running …"}</p>
    <${CurrentStoreProblems} />
    <dl class="figures">
      <${Figure} name="Records per second" value=${measured(rate)}>
        <${Spark} values=${historyOfAll(userTopics.map((t) => t.topic))} label="Recent throughput" />
      <//>
      <${Figure} name="Topics" value=${count(userTopics.length)} />
      <${Figure} name="Partitions" value=${count(userTopics.reduce((n, t) => n + t.partitions.length, 0))} />
      <${Figure} name="Groups" value=${count(groups.data?.length)} />
      <${Figure} name="Brokers" value=${count(cluster.data?.brokers.length)} />
      <${Figure} name="On disk" value=${bytes(size)} />
    </dl>
    ${userTopics.length === 0 && html`<${IfWritable}><${FirstMessage} /><//>`}
    <section class="card"><h2>Doctor findings</h2><${Doctor} doctor=${doctor} /></section>
    <div class="halves">
      <section class="card">
        <h2>Busiest topics</h2>
        ${
          busiest.length
            ? html`
                <div class="scrolls">
                  <table>
                    <tbody>
                      ${busiest.map(
                        (t) => html`
                          <tr key=${t.topic}>
                            <th scope="row"><a href=${to("topics", t.topic)}>${t.topic}</a></th>
                            <td><${Spark} values=${historyOf(t.topic)} label="Recent throughput" /></td>
                            <td class="number">${brief(rateOf(t.topic))}/s</td>
                          </tr>
                        `,
                      )}
                    </tbody>
                  </table>
                </div>
              `
            : html`<p class="quiet">${rate == null ? "Measuring …" : "No records are being produced."}</p>`
        }
      </section>
      <section class="card">
        <h2>Lagging groups</h2>
        <${ErrorMessage} error=${groups.error} />
        ${
          lagging.length
            ? html`
                <div class="scrolls">
                  <table>
                    <tbody>
                      ${lagging.map(
                        (g) => html`
                          <tr key=${g.group}>
                            <th scope="row"><a href=${to("groups", g.group)}>${g.group}</a></th>
                            <td class="number">${plural(g.lag, "record")}</td>
                            <td class="number"><${LagTime} group=${g.group} /></td>
                          </tr>
                        `,
                      )}
                    </tbody>
                  </table>
                </div>
              `
            : html`
                <p class="quiet">
                  ${
                    groups.data?.length === 0
                      ? noGroup()
                      : groups.data?.some((g) => g.lag == null)
                        ? "The lag of some groups is unknown."
                        : groups.data
                          ? "All groups are caught up."
                          : !groups.error && "Loading …"
                  }
                </p>
              `
        }
      </section>
    </div>
  `;
}
