// Shows the doctor's findings and the resources that it could not examine.
import { sentence } from "./api.js";
import { html, to, toRecord } from "./components.js";
import { Icon, Pill } from "./icons.js";

export function Findings({ findings, isOpen }) {
  return html`
    <ul class="findings">
      ${findings.map(
        (f) => html`
          <li class=${f.severity}>
            <details open=${isOpen || f.severity === "critical"}>
              <summary>
                <${Pill} tone=${f.severity}>${f.severity}<//><span>${f.summary}</span><${Icon} name="chevron-right" />
              </summary>
              <div>
                <ul>${f.evidence.map((line) => html`<li>${line}</li>`)}</ul>
                ${f.cure.map((line) => html`<p class="cure"><${Icon} name="arrow-right" />${line}</p>`)}
                ${
                  f.offset != null
                    ? html`<a href=${toRecord(f.topic, f.partition, f.offset)}>View record</a>`
                    : f.topic &&
                      html`
                        <a href=${to("topics", f.topic, ...(f.partition == null ? [] : ["partitions"]))}>
                          View topic ${f.topic}
                        </a>
                      `
                }
                ${f.group && !isOpen && html`<a href=${to("groups", f.group)}>View group ${f.group}</a>`}
              </div>
            </details>
          </li>
        `,
      )}
    </ul>
  `;
}

const maxShownNames = 5;

export function NotExamined({ skipped }) {
  return skipped.map(({ reason, names }) => {
    const more = names.length - maxShownNames;
    return html`
      <p class="quiet">
        Not examined: ${names.slice(0, maxShownNames).join(", ")}${more > 0 && ` and ${more} more`}: ${sentence(reason)}
      </p>
    `;
  });
}
