// Lists that the node searches, sorts and pages, so that their cost does not grow with the cluster.
import { useEffect, useRef, useState } from "./vendor/hooks.js";
import { usePolling } from "./api.js";
import { Empty, html } from "./components.js";
import { count, plural } from "./format.js";

const pageSize = 50;
const typingPauseMs = 200;

/** Polls one page of `list/NAME`. `view` has the search, the order, the offset and any other parameters. */
export function useList(name, initialView, intervalMs) {
  const [view, setView] = useState({ search: "", offset: 0, ...initialView });
  const [typed, setTyped] = useState("");
  const change = (changes) => setView((last) => ({ ...last, offset: 0, ...changes }));
  useEffect(() => {
    if (typed === view.search) return undefined;
    const timer = setTimeout(() => change({ search: typed }), typingPauseMs);
    return () => clearTimeout(timer);
  }, [typed]);
  const polled = usePolling(`list/${name}?${new URLSearchParams({ ...view, limit: pageSize })}`, intervalMs);
  const last = useRef(); // stays on screen while the next page loads
  if (polled.data) last.current = { data: polled.data, at: polled.at, offset: view.offset };
  const isPastEnd = view.offset > 0 && polled.data?.matching <= view.offset;
  useEffect(() => void (isPastEnd && change({})), [isPastEnd]);
  return { ...polled, ...last.current, view, change, search: { value: typed, onInput: setTyped } };
}

/** A column header that sorts the list by `by`: names from A to Z first, and numbers from the largest. */
export function SortHeader({ list, by, class: classes = "", children }) {
  const { sort, order } = list.view;
  const isDescending = sort === by ? order !== "desc" : by !== "name";
  return html`
    <th scope="col" class=${classes} aria-sort=${sort === by ? (order === "desc" ? "descending" : "ascending") : null}>
      <button class="sort" onClick=${() => list.change({ sort: by, order: isDescending ? "desc" : "asc" })}>${children}</button>
    </th>
  `;
}

/** The number of rows and the buttons for other pages. `none` is the text for a list that is empty without a search. */
export function Pager({ list, noun, none }) {
  const { data, offset, change } = list;
  if (data.matching === 0)
    return html`<${Empty} icon=${data.total ? "search" : "inbox"} title=${data.total ? `No matching ${noun}s.` : none} />`;
  const hasPages = data.matching > pageSize;
  const range = `${count(offset + 1)}–${count(Math.min(offset + pageSize, data.matching))} of `;
  return html`
    <div class="bar pager">
      <span class="quiet" role="status">
        ${hasPages ? range : ""}${plural(data.matching, noun)}
      </span>
      <span class="rest" />
      ${
        hasPages &&
        html`
          <button class="plain" disabled=${offset === 0} onClick=${() => change({ offset: offset - pageSize })}>Previous</button>
          <button class="plain" disabled=${offset + pageSize >= data.matching} onClick=${() => change({ offset: offset + pageSize })}>Next</button>
        `
      }
    </div>
  `;
}
