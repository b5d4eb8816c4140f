import { useState } from "./vendor/hooks.js";
import { ask, session, useLive } from "./api.js";
import { Findings } from "./findings.js";
import { Command, Dialog, Field, Figure, Search, Settings, Tabs, Trouble, Waiting, Writes, command, html, to, toRecord } from "./parts.js";
import { brief, count, duration, plural, state, time } from "./words.js";

const causes = {
  joined: "joined", left: "left", "came back": "came back as a new member: it restarted, or was expelled",
  "poll timeout": "took longer between two polls than it may", unchanged: "a subscription changed, or a topic got partitions",
};

const hostName = (host) => host.replace(/^\//, ""); // Kafka writes /127.0.0.1
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/** A user without the right to see a group is told nothing of it. */
export const noGroup = () => (session.user ? "There is no group that this user may see." : "No group has read anything yet.");

/** The newest first; those of the same client for the same cause are one. */
function merged(rebalances) {
  const all = new Map();
  for (const one of [...rebalances].sort((a, b) => b.time - a.time)) {
    const key = JSON.stringify([one.client, one.host, one.cause]);
    const last = all.get(key) ?? { ...one, times: 0 };
    all.set(key, { ...last, times: last.times + 1, since: one.time });
  }
  return [...all.values()];
}

/** How far a group is behind in `topic`, or in all that it reads: records and time. */
export function useLag(group, topic) {
  const { data } = useLive(`groups/${encodeURIComponent(group)}`, 10_000);
  const read = (data?.partitions ?? []).filter((p) => !topic || p.topic === topic);
  return {
    isKnown: !!data,
    records: sum(read.map((p) => p.lag ?? 0)),
    seconds: Math.max(0, ...read.map((p) => p.lag_seconds ?? 0)),
    untilLoss: Math.min(...read.map((p) => p.seconds_to_loss ?? Infinity)),
  };
}

export function LagTime({ group }) {
  const lag = useLag(group);
  return lag.isKnown ? duration(lag.seconds) : "…";
}

const withTime = 50; // Each row asks for itself, so only those at the top do.

/** The groups that read a topic. */
export function Readers({ topic }) {
  const { data, error } = useLive("groups", 5000);
  if (!data) return html`<${Waiting} error=${error} />`;
  const readers = data.filter((g) => g.topics.includes(topic));
  if (readers.length === 0) return html`<p class="quiet">No group has read this topic.</p>`;
  return html`<div class="wide"><table>
    <thead><tr><th scope="col">Group</th><th scope="col" class="extra">State</th><th scope="col" class="number extra">Members</th><th scope="col" class="number">Not read yet</th>
      <th scope="col" class="number">Behind</th><th scope="col" class="number">Deleted in</th></tr></thead>
    <tbody>${readers.slice(0, withTime).map((g) => html`<${Reader} key=${g.group} group=${g} topic=${topic} />`)}</tbody></table></div>
    ${readers.length > withTime && html`<p class="quiet">And ${readers.length - withTime} more.</p>`}`;
}

function Reader({ group, topic }) {
  const lag = useLag(group.group, topic);
  return html`<tr><th scope="row"><a href=${to("groups", group.group)}>${group.group}</a></th><td class="extra">${state(group.state)}</td><td class="number extra">${group.members}</td>
    <td class="number">${lag.isKnown ? brief(lag.records) : "…"}</td><td class="number">${lag.isKnown ? duration(lag.seconds) : "…"}</td>
    <td class="number ${lag.untilLoss < 3600 ? "critical" : ""}">${Number.isFinite(lag.untilLoss) ? duration(lag.untilLoss) : "–"}</td></tr>`;
}

export function Groups() {
  const { data, error } = useLive("groups", 3000);
  const [search, setSearch] = useState("");
  if (!data) return html`<h1>Groups</h1><${Waiting} error=${error} />`;
  const shown = data.filter((g) => g.group.toLowerCase().includes(search.toLowerCase())).sort((a, b) => b.lag - a.lag);
  return html`<h1>Groups</h1><${Trouble} error=${error} />
    <div class="bar"><${Search} value=${search} onInput=${setSearch} label="Find a group" /></div>
    <div class="wide"><table>
      <thead><tr><th scope="col">Group</th><th scope="col" class="extra">State</th><th scope="col" class="number extra">Members</th><th scope="col" class="extra">Topics</th><th scope="col" class="number">Not read yet</th><th scope="col" class="number">Behind</th></tr></thead>
      <tbody>${shown.slice(0, 500).map((g, i) => html`<tr key=${g.group}><th scope="row"><a href=${to("groups", g.group)}>${g.group}</a></th>
        <td class="extra">${state(g.state)}</td><td class="number extra">${brief(g.members)}</td><td class="cut extra">${g.topics.join(", ")}</td><td class="number">${brief(g.lag)}</td>
        <td class="number">${g.lag === 0 ? "0 s" : i < withTime ? html`<${LagTime} group=${g.group} />` : ""}</td></tr>`)}</tbody></table></div>
    <p class="quiet" role="status">${shown.length ? plural(shown.length, "group") : data.length ? "No group fits." : `${noGroup()} Try: ${command("moldau consume TOPIC --group NAME")}`}</p>`;
}

/** Shows first where the group would go on, then moves it. */
function Move({ group, onClose }) {
  const [plan, setPlan] = useState();
  const [to_, setTo] = useState("earliest");
  const submit = async ({ to: target, value, topic }) => {
    const body = { to: target, topic, dry_run: !plan };
    if (target === "time") body.value = new Date(value).getTime();
    else if (target === "offset" || target === "by") body.value = Number(value);
    const { offsets } = await ask(`groups/${encodeURIComponent(group)}`, { method: "POST", body });
    if (plan) return true;
    setPlan(offsets);
    return false;
  };
  const again = () => setPlan();
  return html`<${Dialog} title="Move offsets of ${group}" action=${plan ? "Move" : "Show where it would go on"} onSubmit=${submit} onClose=${onClose}>
    <div onInput=${again}>
      <${Field} label="To"><select name="to" value=${to_} onInput=${(e) => setTo(e.target.value)}><option value="earliest">the first record</option><option value="latest">the end</option>
        <option value="time">a time</option><option value="offset">an offset</option><option value="by">forward or back</option></select><//>
      ${to_ === "time" && html`<${Field} label="Time"><input name="value" type="datetime-local" step="1" required /><//>`}
      ${(to_ === "offset" || to_ === "by") && html`<${Field} label=${to_ === "by" ? "Records" : "Offset"} hint=${to_ === "by" && "Such as 10, or -10 to go back."}><input name="value" type="number" required /><//>`}
      <${Field} label="Topic" hint="Such as orders or orders:0,2. Left empty: everything that it reads."><input name="topic" /><//>
    </div>
    ${plan && html`<div class="wide"><table><thead><tr><th scope="col">Topic</th><th scope="col" class="number">Partition</th><th scope="col" class="number">Now</th><th scope="col" class="number">Then</th></tr></thead>
      <tbody>${plan.map((m) => html`<tr><td>${m.topic}</td><td class="number">${m.partition}</td><td class="number">${m.before ?? "–"}</td><td class="number">${m.after}</td></tr>`)}</tbody></table></div>`}
  <//>`;
}

function rangeState({ state, remaining_ms }) {
  if (state === "given up") return "waits for the dead-letter topic";
  return remaining_ms > 0 ? `${state}, ${duration(Math.ceil(remaining_ms / 1000))} left` : state;
}

const rangesPerPartition = 10;

/** The first records of each partition that a share group has begun and not done. */
function InFlight({ partitions, memberName }) {
  const known = partitions.filter((p) => p.in_flight);
  const ranges = known.flatMap((p) => p.in_flight.ranges.slice(0, rangesPerPartition).map((range) => ({ ...range, topic: p.topic, partition: p.partition })));
  const byKey = sum(known.map((p) => p.in_flight.waiting_for_key));
  const notListed = sum(known.map((p) => p.in_flight.records)) - byKey - sum(ranges.map((r) => r.last - r.first + 1));
  return html`<section class="card in-flight"><h2>In flight</h2>
    ${ranges.length === 0 ? html`<p class="quiet">No member has a record.</p>` : html`<div class="scrolls"><table>
      <thead><tr><th scope="col">Records</th><th scope="col" class="number extra">Deliveries</th><th scope="col">State</th><th scope="col">Member</th></tr></thead>
      <tbody>${ranges.map((r) => html`<tr key=${`${r.topic}:${r.partition}:${r.first}`}>
        <th scope="row"><a href=${toRecord(r.topic, r.partition, r.first)}>${r.topic}-${r.partition}@${r.first}${r.last > r.first && `..${r.last}`}</a></th>
        <td class="number extra">${r.deliveries}</td><td class=${r.state === "given up" ? "warning" : ""}>${rangeState(r)}</td><td>${memberName(r.member)}</td></tr>`)}</tbody></table></div>`}
    ${notListed > 0 && html`<p class="quiet">And ${count(notListed)} more.</p>`}
    ${byKey > 0 && html`<p class="quiet">Waiting for an earlier record with the same key: ${count(byKey)}</p>`}</section>`;
}

function Rebalances({ rebalances, isKnown }) {
  return html`<section class="card"><h2>Rebalances of the last ten minutes</h2>
    ${rebalances.length ? html`<ul>${rebalances.map((r) => html`<li>${time(r.time)}: ${r.client && html`<b>${r.client}</b> at ${hostName(r.host)} `}${causes[r.cause]}${r.times > 1 && `: ${r.times} rebalances since ${time(r.since)}`}</li>`)}</ul>`
      : html`<p class="quiet">${isKnown ? "None." : "Looking …"}</p>`}</section>`;
}

/** In a share group, the members work on each partition together. */
function Positions({ partitions, isShared, memberName }) {
  return html`<div class="wide"><table>
    <thead><tr><th scope="col">Topic</th><th scope="col" class="number">Partition</th><th scope="col" class="number extra">${isShared ? "First not done" : "Committed"}</th><th scope="col" class="number extra">End</th>
      <th scope="col" class="number">${isShared ? "Not done yet" : "Not read yet"}</th><th scope="col" class="number">Behind</th><th scope="col" class="number extra">Deleted in</th>
      ${isShared ? html`<th scope="col" class="number extra">In flight</th>` : html`<th scope="col" class="extra">Read by</th>`}</tr></thead>
    <tbody>${partitions.map((p) => html`<tr key=${`${p.topic}:${p.partition}`}><th scope="row"><a href=${to("topics", p.topic)}>${p.topic}</a></th><td class="number">${p.partition}</td>
      <td class="number extra">${p.committed == null ? "–" : count(p.committed)}</td><td class="number extra">${count(p.end)}</td><td class="number">${p.lag == null ? "–" : count(p.lag)}</td>
      <td class="number">${duration(p.lag_seconds)}</td><td class="number extra ${p.seconds_to_loss < 3600 ? "critical" : ""}">${duration(p.seconds_to_loss)}</td>
      ${isShared ? html`<td class="number extra">${p.in_flight ? count(p.in_flight.records) : "–"}</td>` : html`<td class="cut extra">${memberName(p.member)}</td>`}</tr>`)}</tbody></table></div>`;
}

export function Group({ name, tab = "partitions" }) {
  const path = `groups/${encodeURIComponent(name)}`;
  const { data, error, refresh } = useLive(path, 3000);
  const settings = useLive(`${path}/settings`, 10_000);
  const doctor = useLive("doctor", 60_000);
  const [isMoving, setMoving] = useState(false);
  const head = html`<p><a href=${to("groups")}>Groups</a></p>`;
  if (!data) return html`${head}<h1>${name}</h1><${Waiting} error=${error} />`;
  const behind = Math.max(0, ...data.partitions.map((p) => p.lag_seconds ?? 0));
  const losses = data.partitions.map((p) => p.seconds_to_loss).filter((s) => s != null);
  const findings = doctor.data?.findings.filter((f) => f.group === name) ?? [];
  const members = new Map(data.members.map((m) => [m.member, `${m.client} at ${hostName(m.host)}`]));
  const memberName = (id) => members.get(id) ?? id ?? "–";
  const isShared = data.type === "share";
  const letters = isShared && settings.data?.["errors.deadletterqueue.topic.name"]?.value;
  const change = async (setting, value) => {
    await ask(path, { method: "PATCH", body: { settings: { [setting]: value } } });
    settings.refresh();
  };
  return html`${head}<div class="bar"><h1>${name} <small>${data.type} group</small></h1><span class="rest" /><${Writes}><button onClick=${() => setMoving(true)} disabled=${data.members.length > 0}>Move offsets</button><//></div>
    <${Trouble} error=${error} />
    ${data.members.length > 0 && html`<p class="quiet">Offsets can be moved while the group has no members.</p>`}
    <dl class="figures">
      <${Figure} name="State" value=${state(data.state)} /><${Figure} name="Members" value=${data.members.length} />
      <${Figure} name=${isShared ? "Not done yet" : "Not read yet"} value=${brief(sum(data.partitions.map((p) => p.lag ?? 0)))} /><${Figure} name="Behind" value=${duration(behind)} />
      ${losses.length > 0 && html`<${Figure} name="Retention deletes in" value=${duration(Math.min(...losses))} />`}
    </dl>
    ${letters && html`<p>Records that the group gives up go to <a href=${to("topics", letters, "dead-letters")}>${letters}</a>.</p>`}
    ${findings.length > 0 && html`<section class="card"><${Findings} findings=${findings} isOpen /></section>`}
    <${Tabs} label="Parts of the group" path=${["groups", name]} tabs=${{ partitions: "Partitions", settings: "Settings" }} current=${tab} />
    ${tab === "partitions" && html`<${Positions} partitions=${data.partitions} isShared=${isShared} memberName=${memberName} />
      ${isShared ? html`<${InFlight} partitions=${data.partitions} memberName=${memberName} />`
        : html`<${Rebalances} rebalances=${merged(doctor.data?.rebalances[name] ?? [])} isKnown=${!!doctor.data} />`}`}
    ${tab === "settings" && (settings.data ? html`<${Settings} settings=${settings.data} own="group" onChange=${change} />` : html`<${Waiting} error=${settings.error} />`)}
    <${Command} text=${`moldau group describe ${name}`} />
    ${isMoving && html`<${Move} group=${name} onClose=${() => (setMoving(false), refresh())} />`}`;
}
