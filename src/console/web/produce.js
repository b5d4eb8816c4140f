// The dialog that produces a record, as text or encoded by a schema.
import { useEffect, useState } from "./vendor/hooks.js";
import { callApi, session } from "./api.js";
import { Dialog, Field, html } from "./components.js";
import { count } from "./format.js";
import { indented, partOf } from "./values.js";

/** Suggests the schema of the newest record: plain text in a topic with a schema would break its consumers. */
function suggestionFrom(record, name) {
  const part = record && partOf(record, name);
  if (!part?.isDecoded || part.schema.format === "connect") return {};
  return {
    schema: part.schema.file || !part.schema.id ? "latest" : String(part.schema.id),
    type: part.schema.format === "protobuf" ? part.schema.type : "",
    example: name === "key" ? part.text : indented(part.text),
  };
}

function SchemaFields({ name, label, suggestion }) {
  return html`
    <div class="schema-fields">
      <${Field} label="${label} schema" hint="latest, an id or SUBJECT:VERSION. Leave empty for plain text.">
        <input name="${name}_schema" defaultValue=${suggestion.schema} />
      <//>
      <${Field} label="${label} message type" hint="Only for Protobuf.">
        <input name="${name}_type" defaultValue=${suggestion.type} />
      <//>
    </div>
  `;
}

export function Produce({ topic, onClose }) {
  const path = `topics/${encodeURIComponent(topic)}/records`;
  const [sent, setSent] = useState();
  const [newest, setNewest] = useState();
  useEffect(() => {
    if (session.has_schemas)
      callApi(`${path}?limit=10&local=1`).then(
        ({ records }) => setNewest(records.findLast((record) => partOf(record, "value").isDecoded) ?? records.at(-1)),
        () => {}, // producing does not need the permission to read
      );
  }, []);
  const [forKey, forValue] = [suggestionFrom(newest, "key"), suggestionFrom(newest, "value")];
  const produce = async ({ key, value, headers, partition, is_null, ...schemas }) => {
    setSent();
    const body = { key: key || null, value: is_null ? null : value, headers: [], ...schemas };
    if (partition) body.partition = Number(partition);
    for (const line of headers.split("\n").filter((l) => l.trim())) {
      const equals = line.indexOf("=");
      body.headers.push(
        equals < 0 ? { name: line, value: null } : { name: line.slice(0, equals), value: line.slice(equals + 1) },
      );
    }
    const { partition: p, offset } = await callApi(path, { method: "POST", body });
    setSent(`Produced to partition ${p} at offset ${count(offset)}.`);
    return false; // keep the dialog open for the next record
  };
  return html`
    <${Dialog} title="Produce to ${topic}" action="Produce" onSubmit=${produce} onClose=${onClose}>
      <${Field} label="Key" hint="Records with the same key stay in order.">
        <input name="key" placeholder=${forKey.example} />
      <//>
      ${session.has_schemas && html`<${SchemaFields} name="key" label="Key" suggestion=${forKey} />`}
      <${Field} label="Value"><textarea name="value" rows="6" placeholder=${forValue.example} autofocus /><//>
      ${session.has_schemas && html`<${SchemaFields} name="value" label="Value" suggestion=${forValue} />`}
      <label>
        <input type="checkbox" name="is_null" /> Null value (tombstone): deletes the key in a compacted topic
      </label>
      <${Field} label="Headers" hint="One name=value per line."><textarea name="headers" rows="2" /><//>
      <${Field} label="Partition" hint="Leave empty to partition by key.">
        <input name="partition" type="number" min="0" />
      <//>
      ${sent && html`<p class="good" role="status">${sent}</p>`}
    <//>
  `;
}
