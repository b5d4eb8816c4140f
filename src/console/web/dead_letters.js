// Lists the records in a dead-letter topic, and why share groups failed to process them.
import { useState } from "./vendor/hooks.js";
import { callApi, usePolling } from "./api.js";
import { Command, Dialog, ErrorMessage, Loading, IfWritable, html, to, toRecord } from "./components.js";
import { count, plural, time } from "./format.js";

/** Falls back to the default name prefix if the user cannot read the topic's settings. */
export const isDeadLetterTopic = ({ topic, settings }) =>
  settings ? settings["errors.deadletterqueue.group.enable"]?.value === "true" : topic.startsWith("dlq.");

function outcomeText({ sent_back, deleted, has_more }) {
  const lost =
    deleted > 0
      ? ` ${plural(deleted, "dead letter")} could not be resent: no copy was stored, and the source record was deleted.`
      : "";
  return `Resent ${plural(sent_back, "record")}.${lost}${
    has_more ? " More remain: resend again, or use the command below." : ""
  }`;
}

export function DeadLetters({ topic }) {
  const path = `topics/${encodeURIComponent(topic)}/dead-letters`;
  const [showsAll, setShowsAll] = useState(false);
  const { data, error, refresh } = usePolling(showsAll ? `${path}?all=1` : path, 5000);
  const [isConfirming, setConfirming] = useState(false);
  const [outcome, setOutcome] = useState();
  const resend = async () => setOutcome(await callApi(path, { method: "POST" }));
  return html`
    <div class="bar">
      <label>
        <input type="checkbox" checked=${showsAll} onInput=${(e) => setShowsAll(e.target.checked)} /> Include resent
      </label>
      <span class="rest" />
      <${IfWritable}>
        <button onClick=${() => (setOutcome(), setConfirming(true))} disabled=${showsAll || !data?.letters.length}>
          Resend
        </button>
      <//>
    </div>
    ${
      outcome &&
      html`
        <p class=${outcome.deleted > 0 || outcome.has_more ? "warning" : "good"} role="status">
          ${outcomeText(outcome)}
        </p>
      `
    }
    ${data ? html`<${ErrorMessage} error=${error} />` : html`<${Loading} error=${error} />`}
    ${
      data?.letters.length === 0 &&
      html`<p class="quiet">${showsAll ? "There are no dead letters." : "No pending dead letters."}</p>`
    }
    ${
      data?.letters.length > 0 &&
      html`
        <div class="wide">
          <table class="letters">
            <thead>
              <tr>
                <th scope="col">Record</th>
                <th scope="col" class="extra">Failed at</th>
                <th scope="col" class="extra">Group</th>
                <th scope="col" class="number extra">Deliveries</th>
                <th scope="col">Reason</th>
                <th scope="col" class="extra">Key</th>
                <th scope="col">Value</th>
              </tr>
            </thead>
            <tbody>
              ${data.letters.map(
                ({ source, ...letter }) => html`
                  <tr key=${`${letter.partition}:${letter.offset}`}>
                    <th scope="row">
                      <a href=${toRecord(source.topic, source.partition, source.offset)}>
                        ${source.topic}-${source.partition}@${source.offset}
                      </a>
                    </th>
                    <td class="extra">
                      <a href=${toRecord(topic, letter.partition, letter.offset)}>${time(letter.timestamp)}</a>
                    </td>
                    <td class="extra"><a href=${to("groups", letter.group)}>${letter.group}</a></td>
                    <td class="number extra">${letter.deliveries}</td>
                    <td>${letter.reason}</td>
                    <td class="value cut extra">${letter.key ?? "–"}</td>
                    <td class="value">
                      ${letter.value ?? "–"}
                      ${letter.value_error && html`<br /><small class="warning">Not decoded: ${letter.value_error}</small>`}
                    </td>
                  </tr>
                `,
              )}
            </tbody>
          </table>
        </div>
        <p class="quiet">
          ${
            data.count > data.letters.length
              ? `The first ${data.letters.length} of ${count(data.count)} dead letters.`
              : plural(data.count, "dead letter")
          }
        </p>
      `
    }
    <${Command} text=${`moldau dead-letter resend ${topic}`} />
    ${
      isConfirming &&
      html`
        <${Dialog}
          title="Resend ${plural(data?.count, "dead letter")}?"
          action="Resend all"
          onSubmit=${resend}
          onClose=${() => (setConfirming(false), refresh())}
        >
          <p>
            Each record is produced again to its source topic, and <b>every group</b> that consumes that topic${" "}
            receives it. Fix the cause first, or the records will be dead-lettered again.
          </p>
          <p>
            Source topics of the listed dead letters:${" "}
            <b>${[...new Set(data?.letters.map((letter) => letter.source.topic))].join(", ")}</b>
          </p>
        <//>
      `
    }
  `;
}
