// The record browser: reads backward from the latest record, reads forward from an offset or timestamp, or tails the
// topic.
import { useEffect, useRef, useState } from "./vendor/hooks.js";
import { callApi } from "./api.js";
import { Command, Field, ErrorMessage, html, to, useSlash } from "./components.js";
import { plural, time } from "./format.js";
import { Part, Summary, contentOf, partOf } from "./values.js";

const pageSize = 50;
const maxShown = 2000;
const emptyResult = { records: [], scanned: 0 };

const id = (r) => `${r.partition}:${r.offset}`;

function Details({ topic, record, format, types }) {
  const [whole, setWhole] = useState();
  const [error, setError] = useState();
  const shown = whole ?? record;
  const load = async () => {
    try {
      const query = new URLSearchParams({ next: id(record), limit: 1, whole: 1, ...types });
      setWhole((await callApi(`topics/${encodeURIComponent(topic)}/records?${query}`)).records[0]);
    } catch (failure) {
      setError(failure);
    }
  };
  return html`
    <${Part} label="Key" part=${partOf(shown, "key")} format=${format} />
    <${Part} label="Value" part=${partOf(shown, "value")} format=${format} />
    ${
      shown.truncated &&
      html`
        <p>
          The record is truncated.${" "}
          ${
            whole
              ? "The command below prints it in full."
              : html`<button class="plain small" onClick=${load}>Load full record</button>`
          }
        </p>
      `
    }
    <${ErrorMessage} error=${error} />
    ${
      shown.headers.length > 0 &&
      html`
        <h2>Headers</h2>
        <dl class="headers">
          ${shown.headers.map((h) => html`<dt>${h.name}</dt><dd>${contentOf(partOf(h, "value"), format) ?? "null"}</dd>`)}
        </dl>
      `
    }
    <${Command} text=${`moldau consume ${topic}:${record.partition} -o ${record.offset} -n 1 -f json`} />
  `;
}

function Table({ topic, records, format, first, types }) {
  const [open, setOpen] = useState(first);
  return html`
    <div class="wide">
      <table class="records">
        <thead>
          <tr>
            <th scope="col">Time</th>
            <th scope="col" class="number">Partition</th>
            <th scope="col" class="number">Offset</th>
            <th scope="col">Key</th>
            <th scope="col">Value</th>
          </tr>
        </thead>
        <tbody>
          ${records.map(
            (r) => html`
              <tr
                key=${id(r)}
                class=${open === id(r) ? "open" : ""}
                onClick=${() => setOpen(open === id(r) ? null : id(r))}
              >
                <td>
                  <button
                    class="sort"
                    aria-expanded=${open === id(r)}
                    aria-label="${time(r.timestamp)}, offset ${r.offset} of partition ${r.partition}"
                  >
                    ${time(r.timestamp)}
                  </button>
                </td>
                <td class="number">${r.partition}</td>
                <td class="number">${r.offset}</td>
                <td class="cut"><${Summary} part=${partOf(r, "key")} /></td>
                <td class="cut">
                  ${transactionNotes[r.transaction] && html`<span class="tag failed" title=${transactionNotes[r.transaction]}>${r.transaction}</span>`}<${Summary} part=${partOf(r, "value")} />
                </td>
              </tr>
              ${
                open === id(r) &&
                html`
                  <tr class="details">
                    <td colspan="5"><${Details} key=${id(r)} topic=${topic} record=${r} format=${format} types=${types} /></td>
                  </tr>
                `
              }
            `,
          )}
        </tbody>
      </table>
    </div>
  `;
}

const defaultCriteria = {
  from: "newest",
  at: "",
  partitions: "",
  key: "",
  value: "",
  header: "",
  where: "",
  key_type: "",
  value_type: "",
  header_types: "",
};
const filterNames = ["key", "value", "header", "where"];
const typeNames = ["key_type", "value_type", "header_types"];
const kafkaTypes = ["long", "integer", "short", "double", "float", "uuid", "string"];

const transactionNotes = {
  aborted: "Its transaction was aborted, so read_committed consumers skip it",
  uncommitted: "Its transaction is open or was aborted, so read_committed consumers have not received it",
};

/** Parses the search criteria in a URL. Times are in UTC, so that links work across time zones. */
function parseCriteria(query) {
  const criteria = { ...defaultCriteria, ...Object.fromEntries(new URLSearchParams(query)) };
  if (criteria.from !== "time") return criteria;
  const time = new Date(criteria.at);
  if (isNaN(time)) return { ...criteria, from: "newest", at: "" };
  return { ...criteria, at: new Date(time - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19) };
}
function queryOf(criteria) {
  const at = { offset: criteria.at, time: criteria.at && new Date(criteria.at).toISOString() }[criteria.from] ?? "";
  return String(
    new URLSearchParams(Object.entries({ ...criteria, at }).filter(([name, value]) => value !== defaultCriteria[name])),
  );
}

const newestFirst = (records) => records.sort((a, b) => b.timestamp - a.timestamp || b.offset - a.offset);

export function Records({ topic, partitions, isTiered, query: address }) {
  const path = `topics/${encodeURIComponent(topic)}/records`;
  const [criteria, setCriteria] = useState(defaultCriteria); // current form values
  const applied = useRef(); // criteria of the displayed records
  const [format, setFormat] = useState("auto");
  const [result, setResult] = useState(emptyResult);
  const [isBusy, setBusy] = useState(true);
  const [isFollowing, setFollowing] = useState(false);
  const [error, setError] = useState();
  const [areTypesOpen, setTypesOpen] = useState(false);
  const showsTypes = areTypesOpen || typeNames.some((name) => criteria[name]);
  const running = useRef();
  const slash = useSlash();

  const begin = () => {
    running.current?.abort();
    running.current = new AbortController();
    return running.current.signal;
  };
  const given = (names) =>
    Object.fromEntries(names.filter((name) => applied.current?.[name]).map((name) => [name, applied.current[name]]));
  const chosen = () => (applied.current.partitions === "" ? {} : { partitions: applied.current.partitions });
  const local = isTiered ? { local: 1 } : {}; // downloads need an explicit request
  const isFiltered = Object.keys(given(filterNames)).length > 0;
  const get = (query, signal) =>
    callApi(`${path}?${new URLSearchParams({ limit: pageSize, ...given([...filterNames, ...typeNames]), ...query })}`, {
      signal,
    });

  /** Reads until a page is full or the topic ends. Responses are bounded, so a search may take several requests. */
  const search = async (query, before = emptyResult) => {
    const signal = begin();
    setBusy(true);
    setError();
    let found = { ...before, records: [...before.records] };
    setResult(found);
    const targetCount = found.records.length + pageSize;
    try {
      for (let next = query; found.records.length < targetCount;) {
        const response = await get(next, signal);
        const isBack = "before" in response;
        found = {
          ...found,
          at_local_start: false,
          ...response,
          next: found.isBack && !isBack ? found.next : (response.next ?? found.next),
          isBack,
          scanned: found.scanned + response.scanned,
          records: [...found.records, ...(isBack ? newestFirst(response.records) : response.records)],
          isDone: isBack ? response.at_start : response.at_end,
        };
        setResult(found);
        if (found.isDone || found.at_local_start) break;
        next = isBack ? { before: found.before, ...(query.local && local) } : { next: found.next };
      }
    } catch (failure) {
      if (failure.name === "AbortError") return;
      setError(failure);
    }
    setBusy(false);
  };
  const start = (newCriteria) => {
    applied.current = newCriteria;
    setFollowing(false);
    const from = { start: "start", offset: `@${newCriteria.at}`, time: String(new Date(newCriteria.at).getTime()) }[
      newCriteria.from
    ];
    search(from ? { ...chosen(), from } : { ...chosen(), ...local });
  };
  const submit = (event) => {
    event.preventDefault();
    start(criteria);
    const query = queryOf(criteria);
    location.hash = to("topics", topic, "records") + (query && `?${query}`);
  };
  useEffect(() => {
    const newCriteria = parseCriteria(address);
    if (applied.current && queryOf(applied.current) === queryOf(newCriteria)) return;
    setCriteria(newCriteria);
    start(newCriteria);
  }, [address]);
  useEffect(() => () => running.current?.abort(), []);

  useEffect(() => {
    if (!isFollowing) return undefined;
    const signal = begin();
    setBusy(false);
    const follow = async () => {
      let where = { limit: pageSize, ...chosen(), ...local }; // The newest records replace the list, so that it has no gap.
      while (!signal.aborted) {
        try {
          const response = await get({ wait_ms: 10_000, limit: 500, ...where }, signal);
          if (where.limit)
            setResult({
              ...emptyResult,
              ...response,
              records: newestFirst(response.records),
              isBack: true,
              isDone: response.at_start,
            });
          else if (response.records.length)
            setResult((last) => ({
              ...last,
              records: [...newestFirst(response.records), ...last.records].slice(0, maxShown),
            }));
          where = { next: response.next };
          setError();
        } catch (failure) {
          if (failure.name === "AbortError") return;
          setError(failure);
          // The topic was deleted; read a recreated one from its start.
          if (failure.status) where = { from: "start", ...chosen() };
          await new Promise((done) => setTimeout(done, 1000));
        }
      }
    };
    follow();
    return () => signal === running.current?.signal && running.current.abort();
  }, [isFollowing]);

  const follow = () => {
    applied.current = criteria;
    setFollowing(!isFollowing);
  };
  const first =
    applied.current?.from === "offset" && applied.current.partitions !== ""
      ? `${applied.current.partitions}:${applied.current.at}`
      : undefined;
  const set = (name) => (event) => setCriteria({ ...criteria, [name]: event.target.value });
  const more = () => {
    const mayDownload = result.at_local_start || result.mayDownload;
    const older = { before: result.before, ...(!mayDownload && local) };
    search(result.isBack ? older : { next: result.next }, { ...result, mayDownload });
  };
  const searched = isFiltered ? ` Searched ${plural(result.scanned, "record")}.` : "";
  return html`
    <form class="bar" onSubmit=${submit}>
      <${Field} label="From">
        <select value=${criteria.from} onInput=${set("from")}>
          <option value="newest">latest</option>
          <option value="start">earliest</option>
          <option value="offset">offset</option>
          <option value="time">timestamp</option>
        </select>
      <//>
      ${
        criteria.from === "offset" &&
        html`
          <${Field} label="Offset">
            <input type="number" min="0" value=${criteria.at} onInput=${set("at")} required />
          <//>
        `
      }
      ${
        criteria.from === "time" &&
        html`
          <${Field} label="Time">
            <input type="datetime-local" step="1" value=${criteria.at} onInput=${set("at")} required />
          <//>
        `
      }
      ${
        partitions > 1 &&
        html`
          <${Field} label="Partition">
            <select value=${criteria.partitions} onInput=${set("partitions")}>
              <option value="">all</option>
              ${Array.from({ length: partitions }, (_, i) => html`<option value=${i}>${i}</option>`)}
            </select>
          <//>
        `
      }
      <${Field} label="Key contains"><input value=${criteria.key} onInput=${set("key")} /><//>
      <${Field} label="Value contains">
        <input ref=${slash} value=${criteria.value} onInput=${set("value")} placeholder="( / )" />
      <//>
      <${Field} label="Header"><input value=${criteria.header} onInput=${set("header")} placeholder="name=value" /><//>
      <${Field} label="Fields"><input value=${criteria.where} onInput=${set("where")} placeholder="total>100 and status=PAID" /><//>
      ${
        showsTypes &&
        html`
          <datalist id="kafka-types">${kafkaTypes.map((type) => html`<option value=${type} />`)}</datalist>
          <${Field} label="Key type"><input list="kafka-types" value=${criteria.key_type} onInput=${set("key_type")} /><//>
          <${Field} label="Value type"><input list="kafka-types" value=${criteria.value_type} onInput=${set("value_type")} placeholder="shop.Order" title="Or a Protobuf message type" /><//>
          <${Field} label="Header types"><input value=${criteria.header_types} onInput=${set("header_types")} placeholder="attempt=integer" /><//>
        `
      }
      ${!showsTypes && html`<button type="button" class="plain" onClick=${() => setTypesOpen(true)}>Types …</button>`}
      <button>Show</button>
      <button type="button" class=${isFollowing ? "" : "plain"} aria-pressed=${isFollowing} onClick=${follow}>
        ${isFollowing ? "Following" : "Follow"}
      </button>
      <span class="rest" />
      <${Field} label="Show as">
        <select value=${format} onInput=${(e) => setFormat(e.target.value)}>
          <option value="auto">formatted</option>
          <option value="text">text</option>
          <option value="hex">hex</option>
        </select>
      <//>
    </form>
    <${ErrorMessage} error=${error} />
    ${
      result.undecoded_reason &&
      html`<p class="warning">Some records were searched only as bytes, because ${result.undecoded_reason}.</p>`
    }
    ${
      result.records.length > 0 &&
      html`<${Table} key=${first} topic=${topic} records=${result.records} format=${format} first=${first} types=${given(typeNames)} />`
    }
    <p class="quiet" role="status">
      ${
        isFollowing
          ? "New records appear at the top."
          : isBusy
            ? `Reading …${searched}`
            : result.records.length === 0
              ? isFiltered
                ? `No records match.${searched}`
                : result.at_local_start
                  ? "No records are on the brokers' disks."
                  : "No records found."
              : `${plural(result.records.length, "record")}.${searched}${
                  result.isDone
                    ? result.isBack
                      ? " Reached the beginning of the topic."
                      : " Reached the end of the topic."
                    : ""
                }`
      }
      ${!isBusy && !isFollowing && result.at_local_start && " Older records are in the store, and take longer to read."}
      ${
        !isBusy &&
        !isFollowing &&
        !result.isDone &&
        html` <button class="plain small" onClick=${more}>${result.isBack ? "Older records" : "Newer records"}</button>`
      }
    </p>
  `;
}
