// The dead letters of a topic: what share groups gave up, and why.
import { useState } from "./vendor/hooks.js";
import { ask, useLive } from "./api.js";
import { Command, Dialog, Trouble, Waiting, Writes, html, to, toRecord } from "./parts.js";
import { count, plural, time } from "./words.js";

/** A user who may not see the settings goes by the usual prefix. */
export const takesLetters = ({ topic, settings }) => (settings ? settings["errors.deadletterqueue.group.enable"]?.value === "true" : topic.startsWith("dlq."));

function outcomeText({ sent_back, deleted, has_more }) {
  const lost = deleted > 0 ? ` ${plural(deleted, "letter")} had no copy, and the record is gone.` : "";
  return `Sent back ${plural(sent_back, "record")}.${lost}${has_more ? " More are left: send again, or use the command below." : ""}`;
}

export function DeadLetters({ topic }) {
  const path = `topics/${encodeURIComponent(topic)}/dead-letters`;
  const [showsAll, setShowsAll] = useState(false);
  const { data, error, refresh } = useLive(showsAll ? `${path}?all=1` : path, 5000);
  const [isAsking, setAsking] = useState(false);
  const [outcome, setOutcome] = useState();
  const sendBack = async () => setOutcome(await ask(path, { method: "POST" }));
  return html`<div class="bar">
      <label><input type="checkbox" checked=${showsAll} onInput=${(e) => setShowsAll(e.target.checked)} /> also those that were sent back</label><span class="rest" />
      <${Writes}><button onClick=${() => (setOutcome(), setAsking(true))} disabled=${showsAll || !data?.letters.length}>Send back</button><//></div>
    ${outcome && html`<p class=${outcome.deleted > 0 || outcome.has_more ? "warning" : "good"} role="status">${outcomeText(outcome)}</p>`}
    ${data ? html`<${Trouble} error=${error} />` : html`<${Waiting} error=${error} />`}
    ${data?.letters.length === 0 && html`<p class="quiet">${showsAll ? "There are no dead letters." : "No dead letter is waiting."}</p>`}
    ${data?.letters.length > 0 && html`<div class="wide"><table class="letters">
      <thead><tr><th scope="col">Record</th><th scope="col" class="extra">Given up</th><th scope="col" class="extra">Group</th><th scope="col" class="number extra">Deliveries</th><th scope="col">Why</th><th scope="col" class="extra">Key</th><th scope="col">Value</th></tr></thead>
      <tbody>${data.letters.map(({ source, ...letter }) => html`<tr key=${`${letter.partition}:${letter.offset}`}>
        <th scope="row"><a href=${toRecord(source.topic, source.partition, source.offset)}>${source.topic}-${source.partition}@${source.offset}</a></th>
        <td class="extra"><a href=${toRecord(topic, letter.partition, letter.offset)}>${time(letter.timestamp)}</a></td>
        <td class="extra"><a href=${to("groups", letter.group)}>${letter.group}</a></td><td class="number extra">${letter.deliveries}</td><td>${letter.reason}</td>
        <td class="value cut extra">${letter.key ?? "–"}</td><td class="value">${letter.value ?? "–"}</td></tr>`)}</tbody></table></div>
      <p class="quiet">${data.count > data.letters.length ? `The first ${data.letters.length} of ${count(data.count)} letters.` : plural(data.count, "letter")}</p>`}
    <${Command} text=${`moldau dead-letter resend ${topic}`} />
    ${isAsking && html`<${Dialog} title="Send back ${plural(data?.count, "letter")}?" action="Send all" onSubmit=${sendBack} onClose=${() => (setAsking(false), refresh())}>
      <p>Each record is written again to the topic that its letter names, and <b>every group</b> of that topic gets it. Fix the cause first, or the records come back here.</p>
      <p>The listed letters name: <b>${[...new Set(data?.letters.map((letter) => letter.source.topic))].join(", ")}</b></p><//>`}`;
}
