import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { ClusterCharts } from "./charts.js";
import { Findings, NotExamined } from "./findings.js";
import { LagTime, noGroup } from "./groups.js";
import { Command, Field, Figure, Spark, ErrorMessage, Loading, IfWritable, command, html, to } from "./components.js";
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
  const topics = usePolling("summary", 3000);
  const groups = usePolling("list/groups?sort=lag&order=desc&limit=5", 5000);
  const cluster = usePolling("cluster", 10_000);
  const doctor = usePolling("doctor", 60_000);
  if (!topics.data) return html`<${Loading} error=${topics.error} />`;
  const { user, internal, rate, busiest, size_bytes: size } = topics.data;
  const offline = user.offline + internal.offline;
  const underReplicated = user.under_replicated + internal.under_replicated;
  const lagging = (groups.data?.items ?? []).filter((g) => g.lag > 0);
  const urgent = (doctor.data?.findings ?? []).filter((f) => f.severity === "critical").length;
  const [tone, verdict] = offline
    ? ["critical", `${plural(offline, "partition")} without a leader`]
    : underReplicated
      ? ["warning", `${plural(underReplicated, "under-replicated partition")}`]
      : urgent
        ? ["critical", `All partitions are online, but the doctor has found ${plural(urgent, "critical problem")}`]
        : user.partitions + internal.partitions === 0
          ? ["", "There are no topics yet"]
          : ["good", "All partitions are online"];
  const isExamined = offline || underReplicated || doctor.data || doctor.error;
  return html`
    <h1>Overview</h1>
    <${ErrorMessage} error=${topics.error ?? cluster.error} />
    <p class="verdict ${isExamined ? tone : ""}">${verdict}.${!isExamined && " Diagnostics are still running …"}</p>
    <${CurrentStoreProblems} />
    <dl class="figures">
      <${Figure} name="Records per second" value=${measured(rate)} />
      <${Figure} name="Topics" value=${count(user.topics)} />
      <${Figure} name="Partitions" value=${count(user.partitions)} />
      <${Figure} name="Groups" value=${count(groups.data?.total)} />
      <${Figure} name="Brokers" value=${count(cluster.data?.brokers.length)} />
      <${Figure} name="On disk" value=${bytes(size)} />
    </dl>
    ${user.topics === 0 && html`<${IfWritable}><${FirstMessage} /><//>`}
    <${ClusterCharts} />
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
                            <td><${Spark} values=${t.recent} label="Recent throughput" /></td>
                            <td class="number">${brief(t.rate)}/s</td>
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
                    groups.data?.total === 0
                      ? noGroup()
                      : groups.data?.has_unknown_lag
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
