import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { ClusterCharts } from "./charts.js";
import { Findings, NotExamined } from "./findings.js";
import { GroupLink, LagTime, noGroup } from "./groups.js";
import {
  Command,
  Field,
  Figure,
  Spark,
  ErrorMessage,
  Loading,
  IfWritable,
  PageHead,
  command,
  html,
  to,
} from "./components.js";
import { Outage, Verdict, missingBrokers, runningBrokers, severities, useHealth } from "./health.js";
import { Pill } from "./icons.js";
import { CurrentStoreProblems } from "./store.js";
import { brief, bytes, count, measured, plural } from "./format.js";

function Doctor({ doctor }) {
  if (!doctor.data)
    return doctor.error
      ? html`<${ErrorMessage} error=${doctor.error} />`
      : html`<p class="quiet" role="status">Running diagnostics …</p>`;
  const found = doctor.data.findings; // most severe first
  const skipped = doctor.data.not_examined;
  return html`
    ${
      found.length === 0 &&
      html`
        <p class=${skipped.length ? "" : "good"}>
          ${skipped.length ? "No problems found in what could be examined." : "Healthy: no problems found."}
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

const plusInternal = (n) => n > 0 && `+ ${count(n)} internal`;

function BrokersFigure({ brokers }) {
  const isDegraded = missingBrokers(brokers).length > 0;
  return html`
    <${Figure}
      name="Brokers"
      value=${brokers ? `${runningBrokers(brokers)} of ${brokers.brokers}` : "…"}
      tone=${isDegraded ? "critical" : ""}
      note="running"
    />
  `;
}

function SeverityCounts({ findings }) {
  return severities.map((tone) => {
    const n = findings.filter((f) => f.severity === tone).length;
    return n > 0 && html`<${Pill} tone=${tone}>${tone === "critical" ? `${n} critical` : plural(n, tone)}<//>`;
  });
}

export function Overview() {
  const topics = usePolling("summary", 3000);
  const groups = usePolling("list/groups?sort=lag&order=desc&limit=5", 5000);
  const { brokers, doctor, findings } = useHealth();
  if (!topics.data) return html`<${PageHead} title="Overview" /><${Outage} /><${Loading} error=${topics.error} />`;
  const { user, internal, rate, busiest, size_bytes: size } = topics.data;
  const lagging = (groups.data?.items ?? []).filter((g) => g.lag > 0);
  return html`
    <${PageHead} title="Overview" />
    <${ErrorMessage} error=${topics.error} />
    <${Verdict} user=${user} internal=${internal} />
    <${CurrentStoreProblems} />
    <dl class="figures">
      <${BrokersFigure} brokers=${brokers} />
      <${Figure} name="Topics" value=${count(user.topics)} note=${plusInternal(internal.topics)} />
      <${Figure} name="Partitions" value=${count(user.partitions)} note=${plusInternal(internal.partitions)} />
      <${Figure} name="Groups" value=${count(groups.data?.total)} />
      <${Figure} name="Produced" value=${measured(rate)} note="records/s" />
      <${Figure} name="On disk" value=${bytes(size)} note="on the leaders" />
    </dl>
    ${user.topics === 0 && html`<${IfWritable}><${FirstMessage} /><//>`}
    <section class="card">
      <div class="title"><h2>Doctor findings</h2><${SeverityCounts} findings=${findings} /></div>
      <${Doctor} doctor=${doctor} />
    </section>
    <${ClusterCharts} />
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
                            <th scope="row"><${GroupLink} name=${g.group} /></th>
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
                    groups.data?.total === 0 && !groups.data.has_unknown_lag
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
