// Shows a record's key or value: decoded by its schema, as JSON, as text, or as bytes.
import { session } from "./api.js";
import { html } from "./components.js";
import { bytes } from "./format.js";

const formatNames = { avro: "Avro", protobuf: "Protobuf", json: "JSON Schema", connect: "Connect JSON", internal: "" };
const maxColoredTokens = 5000;

function hex(data) {
  const rows = [];
  for (let i = 0; i < data.length; i += 16) {
    const row = [...data.slice(i, i + 16)];
    const digits = row.map((b) => b.toString(16).padStart(2, "0")).join(" ");
    const text = row.map((b) => (b > 31 && b < 127 ? String.fromCharCode(b) : ".")).join("");
    rows.push(`${i.toString(16).padStart(6, "0")}  ${digits.padEnd(47)}  ${text}`);
  }
  return rows.join("\n");
}

function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Splits JSON into indented tokens. It never parses a number, because JavaScript would round those above 2^53. */
function indent(json) {
  const maxIndent = 40;
  const tokens = [];
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.max(0, Math.min(depth, maxIndent)))}`;
  for (const [text] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g)) {
    if (text === "{" || text === "[") tokens.push({ text: text + (++depth, newline()) });
    else if (text === "}" || text === "]") tokens.push({ text: (--depth, newline()) + text });
    else if (text === ",") tokens.push({ text: text + newline() });
    else if (text === ":") {
      if (tokens.length > 0) tokens.at(-1).kind = "name";
      tokens.push({ text: ": " });
    } else tokens.push({ text, kind: text[0] === '"' ? "string" : /^[[{]/.test(text) ? undefined : "literal" });
  }
  return tokens;
}

const joined = (tokens) => tokens.map(({ text }) => text).join("");
export const indented = (json) => joined(indent(json));

function colored(json) {
  const tokens = indent(json);
  if (tokens.length > maxColoredTokens) return joined(tokens);
  return tokens.map(({ text, kind }) => (kind ? html`<span class="json-${kind}">${text}</span>` : text));
}

/** Collects the members of `holder` that describe its "key" or "value"; see api/record_json.h. */
export function partOf(holder, name) {
  const [text, base64, size, schema, error, guess] = ["", "_base64", "_size", "_schema", "_error", "_guess"].map(
    (suffix) => holder[name + suffix],
  );
  const isDecoded = text != null && base64 != null;
  return { text, base64, size, schema, error, guess, isDecoded, isNull: text == null && base64 == null };
}

function schemaLabel({ format, id, global_id, guid, type, file }) {
  const source = file ?? (id ? `schema id ${id}` : global_id ? `global id ${global_id}` : guid && `schema ${guid}`);
  return [formatNames[format] ?? format, type, source].filter(Boolean).join(" · ");
}

/** The content of a part. `format` is "auto", "text" or "hex". */
export function contentOf(part, format) {
  if (part.isNull) return null;
  if (format === "hex" || part.text == null)
    return hex(
      part.base64 == null
        ? new TextEncoder().encode(part.text)
        : Uint8Array.from(atob(part.base64), (c) => c.charCodeAt(0)),
    );
  return format === "auto" && (part.isDecoded || isJson(part.text)) ? colored(part.text) : part.text;
}

/** One line for a table cell. */
export function Summary({ part }) {
  if (part.isNull) return html`<i>null</i>`;
  const text = (part.isDecoded ? part.text : (part.guess ?? part.text))?.slice(0, 300);
  const tag = part.error
    ? html`<span class="tag failed" title=${part.error}>not decoded</span>`
    : part.schema
      ? html`<span class="tag">${formatNames[part.schema.format] || schemaLabel(part.schema)}</span>`
      : part.guess && html`<span class="tag">${part.guess.startsWith("{") ? "Protobuf?" : "long?"}</span>`;
  return html`${tag}${text ?? `${bytes(part.size)} of binary data`}`;
}

export function Part({ label, part, format }) {
  const lacksRegistry = part.schema && !part.isDecoded && !part.error;
  return html`
    <h2>
      ${label} <small>${part.isNull ? "" : bytes(part.size)}</small>${" "}
      ${part.schema && html`<span class="tag">${schemaLabel(part.schema)}</span>`}
    </h2>
    ${part.error && html`<p class="warning">Shown as bytes, because ${part.error}.</p>`}
    ${
      lacksRegistry &&
      html`
        <p class="quiet">
          To decode it, start the node with${" "}
          <code>moldau.console.schema.registry.url</code>${session.has_schemas && ", or add a schema file"}.
        </p>
      `
    }
    ${
      part.guess &&
      format === "auto" &&
      html`
        <p class="quiet">${/^\d/.test(part.guess) ? "As a long, it reads as follows." : "Without a schema, it reads as follows. Numbers as names are Protobuf field numbers."}</p>
        <pre tabindex="0">${colored(part.guess)}</pre>
      `
    }
    ${part.isNull ? html`<p class="quiet">none (null)</p>` : html`<pre tabindex="0">${contentOf(part, format)}</pre>`}
  `;
}
