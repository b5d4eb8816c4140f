"""Writes the report of a soak: one HTML file with the verdict and a timeline."""
import collections
import html
import itertools
import math
import time

from tests.harness.history import of_kind

WIDTH, LEFT, ROW, CHART = 1400, 230, 15, 150  # pixels
COLORS = ("#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#000000", "#999933")
STYLE = """body { font: 15px/1.4 system-ui, sans-serif; max-width: 1400px; margin: 2em auto; padding: 0 1em; color: #222 }
svg { font-size: 12px } td, th { text-align: left; vertical-align: top; padding: .2em 1em .2em 0; border-bottom: 1px solid #ddd }
table { border-collapse: collapse } h2 { font-size: 1.1em; margin: 1.2em 0 .3em } .red { color: #c00 } .green { color: #070 }"""


def label(x, y, text, color="#222", anchor="end"):
    return f'<text x="{x:.0f}" y="{y:.0f}" fill="{color}" text-anchor="{anchor}">{html.escape(text)}</text>'


class Timeline:
    """Draws panels that share one time axis, with the events shaded."""

    def __init__(self, soak):
        self.start, self.seconds = soak.started, time.monotonic() - soak.started
        self.shaded = [step for step in soak.steps if step.end and step.name != "calm"]

    def x(self, moment):
        return LEFT + (WIDTH - LEFT - 20) * (moment - self.start) / self.seconds

    def bar(self, start, end, y, height, color, title):
        return (f'<rect x="{self.x(start):.1f}" y="{y}" width="{max(self.x(end) - self.x(start), 2):.1f}" height="{height}" fill="{color}">'
                f"<title>{html.escape(title)}</title></rect>")

    def panel(self, heading, height, shapes):
        shades = [self.bar(step.start, step.end, 0, height, "#f0f0f0", step.name) for step in self.shaded]
        ticks = [label(self.x(self.start + 60 * minute), height + ROW, f"{minute} min", anchor="middle")
                 for minute in range(0, int(self.seconds / 60) + 1, math.ceil(self.seconds / 60 / 15))]
        return f'<h2>{heading}</h2><svg viewBox="0 -8 {WIDTH} {height + 2 * ROW}">{"".join([*shades, *ticks, *shapes])}</svg>'

    def bars(self, heading, bars):
        """`bars` are (row, start, end, color, title)."""
        rows = {row: ROW * index for index, row in enumerate(dict.fromkeys(bar[0] for bar in bars))}
        return self.panel(heading, ROW * len(rows), [*(label(LEFT - 8, y + 11, row) for row, y in rows.items()),
                                                     *(self.bar(start, end, rows[row] + 2, ROW - 4, *rest) for row, start, end, *rest in bars)])

    def lines(self, heading, series, is_logarithmic=False):
        """`series` is name -> runs of (time, value)."""
        scale = (lambda value: math.log10(max(value, 1))) if is_logarithmic else float
        top = max([10, *(value for runs in series.values() for run in runs for _, value in run)])

        def y(value):
            return CHART * (1 - scale(value) / scale(top))

        marks = [10 ** power for power in range(int(scale(top)) + 1)] if is_logarithmic else [0, top / 2, top]
        shapes = [f'<path d="M{LEFT} {y(mark):.0f}H{WIDTH - 20}" stroke="#ddd"/>' + label(LEFT - 8, y(mark) + 4, f"{mark:,.0f}") for mark in marks]
        for index, ((name, runs), color) in enumerate(zip(series.items(), COLORS)):
            shapes.append(label(0, ROW * (index + 1), name, color, "start"))
            shapes += [f'<polyline fill="none" stroke="{color}" points="{" ".join(f"{self.x(at):.1f},{y(value):.1f}" for at, value in run)}"/>'
                       for run in runs]
        return self.panel(heading, CHART, shapes)


def latencies(applications, window_ms):
    windows = collections.defaultdict(list)
    for e in of_kind(applications.events["orders"], "acknowledged"):
        windows[e.details[3] // window_ms].append(e.time - e.details[3])
    return {name: [[(window * window_ms / 1000, sorted(values)[int(share * len(values))]) for window, values in sorted(windows.items())]]
            for name, share in (("median", 0.5), ("99th percentile", 0.99))}


def usage(monitor, field):
    return {host: [[(sample.time, getattr(sample, field)) for sample in run] for _, run in itertools.groupby(samples, lambda sample: sample.process)]
            for host, samples in monitor.usage.items() if samples}


def table(heading, rows):
    return f"<h2>{heading}</h2><table>{''.join('<tr>' + ''.join(f'<td>{cell}' for cell in row) for row in rows)}</table>" if rows else ""


def write(path, soak, title, verdict):
    def color_of(step):
        return "#c00" if any(finding.step is step for finding in soak.findings) else COLORS[0]

    timeline = Timeline(soak)
    path.write_text("\n".join([
        f'<!doctype html><html lang="en"><meta charset="utf-8"><title>Soak: {verdict}</title><style>{STYLE}</style>',
        f'<h1 class="{verdict}">Soak: {verdict}</h1><p>{html.escape(title)}',
        table("Failures", [(each.step.name, each.anomaly, html.escape(each.text[:500])) for each in soak.findings]),
        timeline.bars("Events (red: with a failure)",
                      [(step.name, step.start, step.end or step.start, color_of(step), ", ".join(step.notes)) for step in soak.steps]),
        timeline.lines("Latency of acknowledgments on orders, in ms", latencies(soak.applications, max(3000, int(timeline.seconds * 2))), True),
        timeline.bars("Stalled applications", [(stall.application, stall.start, stall.end, COLORS[5], f"partition {stall.partition}")
                                               for stall in sorted(soak.applications.stalls)]),
        timeline.bars("Alarms of the doctor and /health", [(source, each.start, each.end + 3, COLORS[3], each.alarm[:300])
                                                           for source, reports in soak.monitor.reports.items() for each in reports if each.alarm]),
        timeline.lines("Memory, in MB", usage(soak.monitor, "megabytes")),
        timeline.lines("File descriptors, beyond one for each existing file", usage(soak.monitor, "descriptors")),
        table("What was checked", [(name, f"{count:,}") for name, count in soak.occasions.items()]),
    ]))
