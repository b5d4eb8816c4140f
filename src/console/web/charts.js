// The charts of the overview, of a topic and of a group. The node keeps their history; see api/history.h.
import { usePolling } from "./api.js";
import { Chart, clock } from "./chart.js";
import { ErrorMessage, html } from "./components.js";
import { brief, count } from "./format.js";

const milliseconds = (ms) => (ms < 10 ? ms.toFixed(2) : brief(ms));
const none = { times: [], produced: [], consumed: [], lag: [], lags: [], incomplete_times: [] };

/** Until the first response, the charts are empty, so that the page does not jump. */
function useHistory(path) {
  const { data, error } = usePolling(path, 5000);
  // The view's own request reports errors that concern the whole page.
  return { history: data ?? { ...none, now: Date.now() / 1000 }, error: error?.status === 502 ? error : null };
}

const notKept = (history) => `The node keeps the history of the ${count(history.max_series)} largest series only.`;

function Throughput({ history, scope = "", consumed = "Consumed" }) {
  const lines = [{ label: "Produced", values: history.produced }];
  if (consumed) lines.push({ label: consumed, values: history.consumed });
  return html`
    <${Chart} title="Throughput" unit="records per second${scope}" history=${history} lines=${lines} format=${brief} empty=${notKept(history)} />
  `;
}

function Lag({ history, scope = "", lines, empty = notKept(history) }) {
  return html`<${Chart} title="Lag" unit="records${scope}" history=${history} lines=${lines} format=${brief} empty=${empty} />`;
}

function Latency({ history, api, note = "", percentiles = { median: [], p99: [] } }) {
  const lines = [
    { label: "Median", values: percentiles.median },
    { label: "99th percentile", values: percentiles.p99 },
  ];
  return html`
    <${Chart}
      title="${api} latency"
      unit="milliseconds${history.broker == null ? "" : `, broker ${history.broker}`}${note}"
      history=${history}
      lines=${lines}
      format=${milliseconds}
      minTop=${0.1}
      empty="No ${api.toLowerCase()} requests."
    />
  `;
}

function Charts({ history, error, children }) {
  const gaps = [...new Set(history.incomplete_times.map((t) => clock(t, 2)))];
  const when = gaps.length > 1 ? `at times between ${gaps[0]} and ${gaps.at(-1)}` : `at ${gaps[0]}`;
  return html`
    <section aria-label="The last hour">
      <${ErrorMessage} error=${error} />
      <div class="charts">${children}</div>
      ${
        gaps.length > 0 &&
        html`<p class="quiet">Some partitions or groups could not be measured ${when}, so the figures omit them there.</p>`
      }
    </section>
  `;
}

export function ClusterCharts() {
  const { history, error } = useHistory("history");
  const isPartial = history.whole_cluster === false;
  const scope = isPartial ? ", in the topics that you may describe" : ", whole cluster";
  return html`
    <${Charts} history=${history} error=${error}>
      <${Throughput} history=${history} scope=${scope} />
      <${Lag} history=${history} scope=${scope} lines=${[{ label: isPartial ? "Your groups" : "All groups", values: history.lag }]} />
      ${!isPartial && html`<${Latency} history=${history} api="Produce" percentiles=${history.produce_ms} />`}
      ${!isPartial && html`<${Latency} history=${history} api="Fetch" note=", with the wait for records" percentiles=${history.fetch_ms} />`}
    <//>
  `;
}

export function TopicCharts({ topic }) {
  const { history, error } = useHistory(`history/topics/${encodeURIComponent(topic)}`);
  const { groups, lags } = history;
  return html`
    <${Charts} history=${history} error=${error}>
      <${Throughput} history=${history} consumed=${groups > 1 ? `Consumed by ${count(groups)} groups` : groups ? "Consumed" : null} />
      <${Lag}
        history=${history}
        scope=${groups > lags.length ? `, the ${lags.length} largest of ${count(groups)} groups` : ""}
        lines=${lags.map(({ group, lag }) => ({ label: group, values: lag }))}
        empty=${groups ? undefined : "No group has committed an offset."}
      />
    <//>
  `;
}

export function GroupCharts({ group }) {
  const { history, error } = useHistory(`history/groups/${encodeURIComponent(group)}`);
  return html`
    <${Charts} history=${history} error=${error}>
      <${Throughput} history=${history} scope=", in the group's topics" />
      <${Lag} history=${history} lines=${[{ label: "All partitions", values: history.lag }]} />
    <//>
  `;
}
