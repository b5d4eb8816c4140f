import { useState } from "./vendor/hooks.js";
import { callApi, session, usePolling } from "./api.js";
import { GroupCharts } from "./charts.js";
import { Findings } from "./findings.js";
import {
  Command,
  DeleteButton,
  Dialog,
  Empty,
  Field,
  Figure,
  Search,
  PageHead,
  Tabs,
  ErrorMessage,
  Loading,
  IfWritable,
  html,
  to,
  toRecord,
} from "./components.js";
import { Problem, useHealth } from "./health.js";
import { Pill } from "./icons.js";
import { Pager, SortHeader, useList } from "./lists.js";
import { Settings } from "./settings.js";
import { brief, count, duration, state, time } from "./format.js";

const causes = {
  joined: "joined",
  left: "left",
  "came back": "rejoined as a new member after restarting or being removed",
  "poll timeout": "exceeded max.poll.interval.ms",
  unchanged: "a subscription changed, or partitions were added",
};

const hostName = (host) => host.replace(/^\//, ""); // Kafka formats hosts as /127.0.0.1
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/** Groups that the user is not authorized to describe are not listed. */
export const noGroup = () => (session.user ? "No groups are visible to this user." : "There are no groups yet.");

const stateTones = { Stable: "good", Empty: undefined, Dead: undefined };
const GroupState = ({ name }) =>
  html`<${Pill} tone=${name in stateTones ? stateTones[name] : "notice"}>${state(name)}<//>`;

/** A link to a group, with its most severe problem. */
export function GroupLink({ name }) {
  const findings = useHealth().findings.filter((f) => f.group === name);
  return html`<a href=${to("groups", name)}>${name}</a> <${Problem} findings=${findings} />`;
}

/** Sorts rebalances newest first, merging those with the same client and cause. */
function merged(rebalances) {
  const all = new Map();
  for (const rebalance of [...rebalances].sort((a, b) => b.time - a.time)) {
    const key = JSON.stringify([rebalance.client, rebalance.host, rebalance.cause]);
    const last = all.get(key) ?? { ...rebalance, times: 0 };
    all.set(key, { ...last, times: last.times + 1, since: rebalance.time });
  }
  return [...all.values()];
}

/** The largest time lag. Records in the store are not read, so their age and their time left are not exact. */
function timeLag(partitions) {
  const seconds = Math.max(0, ...partitions.map((p) => p.lag_seconds ?? 0));
  if (!partitions.some((p) => p.remote)) return duration(seconds);
  return seconds > 0 ? `> ${duration(seconds)}` : "in the store";
}
const secondsToLoss = (partitions) =>
  partitions.some((p) => p.remote) ? Infinity : Math.min(...partitions.map((p) => p.seconds_to_loss ?? Infinity));

/** A group's lag in records and time, for `topic` or for all its topics. */
export function useLag(group, topic) {
  const { data } = usePolling(`groups/${encodeURIComponent(group)}`, 10_000);
  const partitions = (data?.partitions ?? []).filter((p) => !topic || p.topic === topic);
  return {
    isKnown: !!data,
    records: sum(partitions.map((p) => p.lag ?? 0)),
    time: timeLag(partitions),
    untilLoss: secondsToLoss(partitions),
  };
}

export function LagTime({ group }) {
  const lag = useLag(group);
  return lag.isKnown ? lag.time : "…";
}

const byLag = { sort: "lag", order: "desc" };

/** The groups that consume a topic. */
export function TopicGroups({ topic }) {
  const list = useList("groups", { ...byLag, topic }, 5000);
  const { data, error } = list;
  if (!data) return html`<${Loading} error=${error} />`;
  if (data.matching === 0) return html`<${Empty} icon="users" title="No group has consumed this topic." />`;
  return html`
    <div class="wide">
      <table>
        <thead>
          <tr>
            <th scope="col">Group</th>
            <th scope="col" class="extra">State</th>
            <th scope="col" class="number extra">Members</th>
            <th scope="col" class="number">Lag</th>
            <th scope="col" class="number">Time lag</th>
            <th scope="col" class="number">Retention left</th>
          </tr>
        </thead>
        <tbody>
          ${data.items.map((g) => html`<${Reader} key=${g.group} group=${g} topic=${topic} />`)}
        </tbody>
      </table>
    </div>
    <${Pager} list=${list} noun="group" />
  `;
}

function Reader({ group, topic }) {
  const lag = useLag(group.group, topic);
  return html`
    <tr>
      <th scope="row"><${GroupLink} name=${group.group} /></th>
      <td class="extra"><${GroupState} name=${group.state} /></td>
      <td class="number extra">${group.members}</td>
      <td class="number">${lag.isKnown ? brief(lag.records) : "…"}</td>
      <td class="number">${lag.isKnown ? lag.time : "…"}</td>
      <td class="number ${lag.untilLoss < 3600 ? "critical" : ""}">
        ${Number.isFinite(lag.untilLoss) ? duration(lag.untilLoss) : "–"}
      </td>
    </tr>
  `;
}

export function Groups() {
  const list = useList("groups", byLag, 3000);
  const { data, error } = list;
  if (!data) return html`<${PageHead} title="Groups" /><${Loading} error=${error} />`;
  const unanswered = data.unanswered_brokers;
  if (data.total === 0 && unanswered.length === 0)
    return html`
      <${PageHead} title="Groups" />
      <${ErrorMessage} error=${error} />
      <${Empty} icon="users" title=${noGroup()}><${Command} text="moldau consume TOPIC --group NAME" /><//>
    `;
  return html`
    <${PageHead} title="Groups" />
    <${ErrorMessage} error=${error} />
    ${unanswered.length > 0 && html`<p class="warning">Groups may be missing: no response from broker ${unanswered.join(", ")}.</p>`}
    <div class="bar"><${Search} ...${list.search} label="Find a group" /></div>
    <div class="wide" hidden=${data.matching === 0}>
      <table>
        <thead>
          <tr>
            <${SortHeader} list=${list} by="name">Group<//>
            <th scope="col" class="extra">State</th>
            <th scope="col" class="number extra">Members</th>
            <th scope="col" class="extra">Topics</th>
            <${SortHeader} list=${list} by="lag" class="number">Lag<//>
            <th scope="col" class="number">Time lag</th>
          </tr>
        </thead>
        <tbody>
          ${data.items.map(
            (g) => html`
              <tr key=${g.group}>
                <th scope="row"><${GroupLink} name=${g.group} /></th>
                <td class="extra"><${GroupState} name=${g.state} /></td>
                <td class="number extra">${brief(g.members)}</td>
                <td class="cut extra">${g.topics.join(", ")}</td>
                <td class="number">${g.lag_is_estimate && "~"}${brief(g.lag)}</td>
                <td class="number">${g.lag === 0 ? "0 s" : html`<${LagTime} group=${g.group} />`}</td>
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
    <${Pager} list=${list} noun="group" />
  `;
}

/** Previews the new offsets with a dry run, then resets them. */
function ResetOffsets({ group, onClose }) {
  const [plan, setPlan] = useState();
  const [to_, setTo] = useState("earliest");
  const submit = async ({ to: target, value, topic }) => {
    const body = { to: target, topic, dry_run: !plan };
    if (target === "time") body.value = new Date(value).getTime();
    else if (target === "offset" || target === "by") body.value = Number(value);
    const { offsets } = await callApi(`groups/${encodeURIComponent(group)}`, { method: "POST", body });
    if (plan) return true;
    setPlan(offsets);
    return false;
  };
  const clearPlan = () => setPlan();
  return html`
    <${Dialog}
      title="Reset offsets of ${group}"
      action=${plan ? "Reset" : "Preview"}
      danger=${!!plan}
      onSubmit=${submit}
      onClose=${onClose}
    >
      <div onInput=${clearPlan}>
        <${Field} label="To">
          <select name="to" value=${to_} onInput=${(e) => setTo(e.target.value)}>
            <option value="earliest">earliest</option>
            <option value="latest">latest</option>
            <option value="time">timestamp</option>
            <option value="offset">offset</option>
            <option value="by">shift by</option>
          </select>
        <//>
        ${
          to_ === "time" &&
          html`<${Field} label="Time"><input name="value" type="datetime-local" step="1" required /><//>`
        }
        ${
          (to_ === "offset" || to_ === "by") &&
          html`
            <${Field}
              label=${to_ === "by" ? "Records" : "Offset"}
              hint=${to_ === "by" && "For example, 10 to skip ahead or -10 to rewind."}
            >
              <input name="value" type="number" required />
            <//>
          `
        }
        <${Field} label="Topic" hint="For example, orders or orders:0,2. Leave empty for all of the group's topics.">
          <input name="topic" />
        <//>
      </div>
      ${
        plan &&
        html`
          <div class="wide">
            <table>
              <thead>
                <tr>
                  <th scope="col">Topic</th>
                  <th scope="col" class="number">Partition</th>
                  <th scope="col" class="number">Current offset</th>
                  <th scope="col" class="number">New offset</th>
                </tr>
              </thead>
              <tbody>
                ${plan.map(
                  (m) => html`
                    <tr>
                      <td>${m.topic}</td>
                      <td class="number">${m.partition}</td>
                      <td class="number">${m.before ?? "–"}</td>
                      <td class="number">${m.after}</td>
                    </tr>
                  `,
                )}
              </tbody>
            </table>
          </div>
        `
      }
    <//>
  `;
}

function rangeState({ state, remaining_ms }) {
  if (state === "given up") return "dead-letter write pending";
  return remaining_ms > 0 ? `${state}, ${duration(Math.ceil(remaining_ms / 1000))} left` : state;
}

const rangesPerPartition = 10;

/** A share group's first in-flight records in each partition. */
function InFlight({ partitions, memberName }) {
  const known = partitions.filter((p) => p.in_flight);
  const ranges = known.flatMap((p) =>
    p.in_flight.ranges
      .slice(0, rangesPerPartition)
      .map((range) => ({ ...range, topic: p.topic, partition: p.partition })),
  );
  const byKey = sum(known.map((p) => p.in_flight.waiting_for_key));
  const notListed = sum(known.map((p) => p.in_flight.records)) - byKey - sum(ranges.map((r) => r.last - r.first + 1));
  return html`
    <section class="card in-flight">
      <h2>In flight</h2>
      ${
        ranges.length === 0
          ? html`<p class="quiet">No records are in flight.</p>`
          : html`
              <div class="scrolls">
                <table>
                  <thead>
                    <tr>
                      <th scope="col">Records</th>
                      <th scope="col" class="number extra">Deliveries</th>
                      <th scope="col">State</th>
                      <th scope="col">Member</th>
                    </tr>
                  </thead>
                  <tbody>
                    ${ranges.map(
                      (r) => html`
                        <tr key=${`${r.topic}:${r.partition}:${r.first}`}>
                          <th scope="row">
                            <a href=${toRecord(r.topic, r.partition, r.first)}>
                              ${r.topic}-${r.partition}@${r.first}${r.last > r.first && `..${r.last}`}
                            </a>
                          </th>
                          <td class="number extra">${r.deliveries}</td>
                          <td class=${r.state === "given up" ? "warning" : ""}>${rangeState(r)}</td>
                          <td>${memberName(r.member)}</td>
                        </tr>
                      `,
                    )}
                  </tbody>
                </table>
              </div>
            `
      }
      ${notListed > 0 && html`<p class="quiet">And ${count(notListed)} more.</p>`}
      ${byKey > 0 && html`<p class="quiet">Waiting for an earlier record with the same key: ${count(byKey)}</p>`}
    </section>
  `;
}

function Rebalances({ rebalances, isKnown }) {
  return html`
    <section class="card">
      <h2>Rebalances in the last ten minutes</h2>
      ${
        rebalances.length
          ? html`
              <ul>
                ${rebalances.map(
                  (r) => html`
                    <li>
                      ${time(r.time)}: ${r.client && html`<b>${r.client}</b> at ${hostName(r.host)} `}
                      ${causes[r.cause]}${r.times > 1 && `: ${r.times} rebalances since ${time(r.since)}`}
                    </li>
                  `,
                )}
              </ul>
            `
          : html`<p class="quiet">${isKnown ? "None." : "Checking …"}</p>`
      }
    </section>
  `;
}

/** Offsets and lag by partition. In a share group, a partition has no single owner. */
function Positions({ partitions, isShared, memberName }) {
  return html`
    <div class="wide">
      <table>
        <thead>
          <tr>
            <th scope="col">Topic</th>
            <th scope="col" class="number">Partition</th>
            <th scope="col" class="number extra">${isShared ? "Start offset" : "Committed"}</th>
            <th scope="col" class="number extra">End offset</th>
            <th scope="col" class="number">Lag</th>
            <th scope="col" class="number">Time lag</th>
            <th scope="col" class="number extra">Retention left</th>
            ${
              isShared
                ? html`<th scope="col" class="number extra">In flight</th>`
                : html`<th scope="col" class="extra">Consumer</th>`
            }
          </tr>
        </thead>
        <tbody>
          ${partitions.map(
            (p) => html`
              <tr key=${`${p.topic}:${p.partition}`}>
                <th scope="row"><a href=${to("topics", p.topic)}>${p.topic}</a></th>
                <td class="number">${p.partition}</td>
                <td class="number extra">${p.committed == null ? "–" : count(p.committed)}</td>
                <td class="number extra">${count(p.end)}</td>
                <td class="number">${p.lag_is_estimate && "~"}${p.lag == null ? "–" : count(p.lag)}</td>
                <td class="number">${p.remote ? timeLag([p]) : duration(p.lag_seconds)}</td>
                <td class="number extra ${p.seconds_to_loss < 3600 ? "critical" : ""}">
                  ${duration(p.seconds_to_loss)}
                </td>
                ${
                  isShared
                    ? html`<td class="number extra">${p.in_flight ? count(p.in_flight.records) : "–"}</td>`
                    : html`<td class="cut extra">${memberName(p.member)}</td>`
                }
              </tr>
            `,
          )}
        </tbody>
      </table>
    </div>
  `;
}

export function Group({ name, tab = "partitions" }) {
  const path = `groups/${encodeURIComponent(name)}`;
  const { data, error, refresh } = usePolling(path, 3000);
  const settings = usePolling(`${path}/settings`, 10_000);
  const { doctor } = useHealth();
  const [isResetting, setResetting] = useState(false);
  const [isDeleting, setDeleting] = useState(false);
  if (!data) return html`<${PageHead} parent="Groups" title=${name} /><${Loading} error=${error} />`;
  const untilLoss = secondsToLoss(data.partitions);
  const findings = doctor.data?.findings.filter((f) => f.group === name) ?? [];
  const members = new Map(data.members.map((m) => [m.member, `${m.client} at ${hostName(m.host)}`]));
  const memberName = (id) => members.get(id) ?? id ?? "–";
  const isShared = data.type === "share";
  const deadLetterTopic = isShared && settings.data?.["errors.deadletterqueue.topic.name"]?.value;
  const change = async (setting, value) => {
    await callApi(path, { method: "PATCH", body: { settings: { [setting]: value } } });
    settings.refresh();
  };
  const remove = async () => {
    await callApi(path, { method: "DELETE" });
    location.hash = to("groups");
  };
  const isActive = data.members.length > 0;
  return html`
    <${PageHead}
      parent="Groups"
      title=${name}
      status=${html`<${GroupState} name=${data.state} /><${Pill}>${data.type} group<//>`}
      about=${isActive && !session.read_only && "To reset its offsets or delete it, stop its members first."}
    >
      <${IfWritable}>
        <button class="plain danger" onClick=${() => setResetting(true)} disabled=${isActive}>Reset offsets</button>
        <${DeleteButton} onClick=${() => setDeleting(true)} disabled=${isActive} />
      <//>
    <//>
    <${ErrorMessage} error=${error} />
    <dl class="figures">
      <${Figure} name="Members" value=${data.members.length} />
      <${Figure} name="Lag" value=${brief(sum(data.partitions.map((p) => p.lag ?? 0)))} />
      <${Figure} name="Time lag" value=${timeLag(data.partitions)} />
      ${Number.isFinite(untilLoss) && html`<${Figure} name="Retention left" value=${duration(untilLoss)} />`}
    </dl>
    ${
      deadLetterTopic &&
      html`
        <p>
          Dead letters are written to <a href=${to("topics", deadLetterTopic, "dead-letters")}>${deadLetterTopic}</a>.
        </p>
      `
    }
    ${findings.length > 0 && html`<section class="card"><${Findings} findings=${findings} isOpen /></section>`}
    <${GroupCharts} group=${name} />
    <${Tabs}
      label="Group sections"
      path=${["groups", name]}
      tabs=${{ partitions: "Partitions", settings: "Settings" }}
      current=${tab}
    />
    ${
      tab === "partitions" &&
      html`
        <${Positions} partitions=${data.partitions} isShared=${isShared} memberName=${memberName} />
        ${
          isShared
            ? html`<${InFlight} partitions=${data.partitions} memberName=${memberName} />`
            : html`<${Rebalances} rebalances=${merged(doctor.data?.rebalances[name] ?? [])} isKnown=${!!doctor.data} />`
        }
      `
    }
    ${
      tab === "settings" &&
      (settings.data
        ? html`<${Settings} settings=${settings.data} scope="group" onChange=${change} />`
        : html`<${Loading} error=${settings.error} />`)
    }
    <${Command} text=${`moldau group describe ${name}`} />
    ${isResetting && html`<${ResetOffsets} group=${name} onClose=${() => (setResetting(false), refresh())} />`}
    ${
      isDeleting &&
      html`
        <${Dialog} title="Delete ${name}?" action="Delete" danger onSubmit=${remove} onClose=${() => setDeleting(false)}>
          <p>Its offsets will be permanently deleted. Its consumers would start again as a new group.</p>
        <//>
      `
    }
  `;
}
