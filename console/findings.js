// What the doctor has found, and what it could not examine.
import { sentence } from "./api.js";
import { html, to, toRecord } from "./parts.js";

export function Findings({ findings, isOpen }) {
  return html`<ul class="findings">${findings.map((f) => html`<li class=${f.severity}><details open=${isOpen || f.severity === "critical"}>
      <summary><b>${f.severity}</b> ${f.summary}</summary>
      <ul>${f.evidence.map((line) => html`<li>${line}</li>`)}</ul>
      ${f.cure.map((line) => html`<p class="cure">→ ${line}</p>`)}
      ${f.offset != null ? html`<a href=${toRecord(f.topic, f.partition, f.offset)}>Look at the record</a> ` : f.topic && html`<a href=${to("topics", f.topic)}>Look at ${f.topic}</a> `}
      ${f.group && !isOpen && html`<a href=${to("groups", f.group)}>Look at the group ${f.group}</a>`}
    </details></li>`)}</ul>`;
}

const shownNames = 5;

export function NotExamined({ of: missed }) {
  return missed.map(({ reason, names }) => {
    const more = names.length - shownNames;
    return html`<p class="quiet">Not examined: ${names.slice(0, shownNames).join(", ")}${more > 0 && ` and ${more} more`}: ${sentence(reason)}</p>`;
  });
}
