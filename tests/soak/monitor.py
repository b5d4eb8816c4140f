"""Monitor: watches the cluster as an operator's monitoring does, on threads of its own."""
import collections
import contextlib
import itertools
import os
import pathlib
import re
import threading
import time

INTERVAL_SECONDS = 3

Report = collections.namedtuple("Report", "start end alarm")  # of one health check; the alarm is empty if all is well
Usage = collections.namedtuple("Usage", "time process megabytes descriptors")


def count_descriptors(pid):
    """Omits one descriptor for each file that exists: those grow with the data, up to the size of the open-file cache."""
    targets = []
    for link in os.scandir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            targets.append(os.readlink(link))
    return len(targets) - len({target for target in targets if target.startswith("/") and not target.endswith(" (deleted)")})


class Monitor:
    def __init__(self, site):
        self.site, self.stopping, self.errors = site, threading.Event(), []
        self.accepted = []  # text in the summaries of the doctor's findings that an operator would let stand
        machines = (*site.machines, site.spare)
        self.reports = {source: [] for source in ("doctor", *(machine.host for machine in machines))}
        self.usage = {machine.host: [] for machine in machines}
        self.threads = [threading.Thread(target=self.repeat, args=(self.watch, machine), daemon=True) for machine in machines]
        self.threads.append(threading.Thread(target=self.repeat, args=(self.ask_doctor,), daemon=True))
        for thread in self.threads:
            thread.start()

    def close(self):
        self.stopping.set()

    def repeat(self, step, *arguments):
        while not self.stopping.wait(INTERVAL_SECONDS):
            try:
                step(*arguments)
            except Exception as error:
                self.errors.append(repr(error))

    def watch(self, machine):
        if machine not in self.site.machines:
            return
        start, process = time.monotonic(), machine.process
        status, text = machine.get("/health")
        self.reports[machine.host].append(Report(start, time.monotonic(), "" if (status, text) == (200, "ok") else text))
        with contextlib.suppress(OSError):  # the process may have just ended
            if process and status and (memory := re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())):
                self.usage[machine.host].append(Usage(start, process.pid, int(memory[1]) / 1000, count_descriptors(process.pid)))

    def ask_doctor(self):
        start, report = time.monotonic(), self.site.query("doctor --since 1m")
        alarm = "no report" if not report or "findings" not in report else "; ".join(
            f"{finding['pitfall']}: {finding['summary']}" for finding in report["findings"]
            if finding["severity"] != "notice" and not any(text in finding["summary"] for text in self.accepted))
        self.reports["doctor"].append(Report(start, time.monotonic(), alarm))

    def alarms(self, since):
        """Returns source -> alarm, for each source that has not given the all-clear since then."""
        latest = {source: self.reports[source][-1:] for source in ("doctor", *(machine.host for machine in self.site.machines))}
        alarms = {source: last[0].alarm if last and last[0].start > since else "no report yet" for source, last in latest.items()}
        return {source: alarm for source, alarm in alarms.items() if alarm}

    def longest_silence(self, start, end):
        """Returns the most seconds in this period without any alarm."""
        times = sorted(report.end for reports in self.reports.values() for report in reports if report.alarm and start < report.end < end)
        return max(b - a for a, b in itertools.pairwise([start, *times, end]))
