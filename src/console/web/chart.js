// Chart: a line chart over time, drawn by uPlot. Its legend is ordinary text, and shows the values at the cursor.
import { useEffect, useLayoutEffect, useRef, useState } from "./vendor/hooks.js";
import uPlot from "./vendor/uplot.js";
import { html } from "./components.js";

const hourSeconds = 3600;
const minSpanSeconds = 120; // of a node that has just started
const timeSteps = [60, 120, 300, 600, 900, 1200, 1800];
/** Formats Unix seconds as "14:05" (2 parts) or "14:05:30" (3 parts). */
export const clock = (seconds, parts) => new Date(seconds * 1000).toTimeString().slice(0, 3 * parts - 1);
const axisNumber = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** Changes whenever the page switches between light and dark. */
function useThemeVersion() {
  const [version, setVersion] = useState(0);
  useEffect(() => {
    const change = () => setVersion((last) => last + 1);
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const observer = new MutationObserver(change);
    scheme.addEventListener("change", change);
    observer.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    return () => (scheme.removeEventListener("change", change), observer.disconnect());
  }, []);
  return version;
}

/** A canvas cannot use CSS variables, so this reads the colors from the elements of `figure`. */
function optionsFor(figure, { minTop, span, onCursor }) {
  const frame = figure.querySelector(".plot");
  const { color, borderTopColor: gridColor, fontFamily } = getComputedStyle(frame);
  const colors = [...figure.querySelectorAll(".key i")].map((mark) => getComputedStyle(mark).color);
  const axis = { stroke: color, font: `11px ${fontFamily}`, ticks: { show: false } };
  const translucent = (rgb) =>
    `rgb(${rgb
      .match(/[\d.]+/g)
      .slice(0, 3)
      .join(" ")} / 0.12)`;
  // A value between two gaps has no line, so it gets a dot.
  const isolated = (plot, line) =>
    plot.data[line].flatMap((value, i, all) => (value != null && all[i - 1] == null && all[i + 1] == null ? [i] : []));
  return {
    width: frame.clientWidth,
    height: frame.clientHeight,
    padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: "history" } },
    scales: { x: { range: span }, y: { range: (_, min, max) => [0, Math.max((max ?? 0) * 1.1, minTop)] } },
    axes: [
      {
        ...axis,
        size: 26,
        space: 64,
        incrs: timeSteps,
        grid: { show: false },
        values: (_, all) => all.map((t) => clock(t, 2)),
      },
      {
        ...axis,
        size: 46,
        space: 28,
        grid: { stroke: gridColor, width: 1 },
        values: (_, all) => all.map(axisNumber.format),
      },
    ],
    series: [
      {},
      ...colors.map((stroke, i) => ({
        stroke,
        width: 1.75,
        dash: i % 2 ? [5 * devicePixelRatio, 3 * devicePixelRatio] : [], // for readers who cannot tell the colors apart
        fill: i === 0 ? translucent(stroke) : undefined,
        points: { show: false, size: 5, fill: stroke, filter: isolated },
      })),
    ],
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx)] },
  };
}

/**
 * `history` has `times` and `now` in Unix seconds. Each of `lines` has a `label`, and `values` with a number or null for
 * each time. The y-axis reaches at least `minTop`. `empty` is shown while there is no value.
 */
export function Chart({ title, unit, history, lines, format, minTop = 4, empty }) {
  const figure = useRef();
  const plot = useRef();
  const span = useRef();
  const [cursor, setCursor] = useState(null);
  const themeVersion = useThemeVersion();
  const { times, now } = history;
  const data = [times, ...lines.map((line) => line.values)];
  span.current = [Math.max(now - hourSeconds, Math.min(times[0] ?? now, now - minSpanSeconds)), now];
  useLayoutEffect(() => {
    const frame = figure.current.querySelector(".plot");
    const options = optionsFor(figure.current, { minTop, span: () => span.current, onCursor: setCursor });
    const created = (plot.current = new uPlot(options, data, frame));
    const observer = new ResizeObserver(() =>
      created.setSize({ width: frame.clientWidth, height: frame.clientHeight }),
    );
    observer.observe(frame);
    return () => (observer.disconnect(), created.destroy());
  }, [lines.length, themeVersion]);
  useLayoutEffect(() => plot.current.setData(data), [history]);

  const known = (line) => line.values.filter((value) => value != null);
  const shown = (value) => (value == null ? "–" : format(value));
  const hasValues = lines.some((line) => known(line).length > 0);
  const description = hasValues
    ? lines
        .map((l) => `${l.label}: now ${shown(l.values.at(-1))}, at most ${shown(Math.max(0, ...known(l)))}`)
        .join("; ")
    : "no values";
  const at = cursor ?? times.length - 1;
  return html`
    <figure class="card chart" ref=${figure}>
      <figcaption><b>${title}</b> <span class="quiet">${unit}</span></figcaption>
      <div class="canvas">
        <div class="plot" role="img" aria-label="${title} over the last hour, in ${unit}. ${description}" />
        ${!hasValues && html`<p class="quiet">${times.length ? empty : "Measuring …"}</p>`}
      </div>
      <ul class="key">
        ${lines.map((line) => html`<li><i /><span>${line.label}</span> <b>${shown(line.values[at])}</b></li>`)}
        ${cursor != null && times[at] && html`<li class="quiet">${clock(times[at], 3)}</li>`}
      </ul>
    </figure>
  `;
}
