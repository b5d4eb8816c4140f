"""Soak: takes the cluster through its events, and collects what goes wrong. See docs/internals/soak.md."""
import contextlib
import dataclasses
import random
import time

from tests.harness.checks import TIMEOUT, shortened
from tests.harness.history import Anomaly, Violation
from tests.harness.node import NodeFailed
from tests.soak import anomalies, disasters, events, growth, workload
from tests.soak.anomalies import NO_SERVICE
from tests.soak.monitor import Monitor
from tests.soak.standby import Standby

CRASH, LASTING_ALARM, IDLE_CHECK = "crash", "lasting alarm", "idle check"
UNAUTHORIZED_ACCESS, INCOMPLETE_BACKUP, WRONG_COUNT = "unauthorized access", "incomplete backup", "wrong count"
STALE_STANDBY, NO_RECOVERY, FAILED_PROCEDURE, SILENT_STALL = "stale standby", "no recovery", "failed procedure", "silent stall"

# The manual's longest failover takes 30 s. The rest is for the clients' timeouts and backoffs.
WRITE_SECONDS = 60
HICCUP_SECONDS = 20  # a request timeout, a metadata refresh and a backoff
SILENCE_SECONDS = 60
ALARM_SECONDS = 180  # /health shows a failed read from the store for two minutes
CALM_SECONDS = 60


@dataclasses.dataclass
class Step:
    name: str
    start: float
    end: float = 0  # of the event; the recovery lasts until the next step
    choices: list = dataclasses.field(default_factory=list)  # its victims
    notes: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Finding:
    step: Step
    anomaly: str
    text: str


class Stuck(Exception):
    """The cluster has not recovered, so further events would exceed what it promises to survive."""


class Soak:
    def __init__(self, site, applications, seed):
        self.site, self.applications, self.random = site, applications, random.Random(seed)
        self.monitor = site.world.enter_context(contextlib.closing(Monitor(site)))
        self.standby = site.world.enter_context(Standby(site))
        self.started, self.steps, self.findings, self.occasions = time.monotonic(), [], [], {}
        self.logs, self.silent_stalls = {}, set()

    def log(self, text):
        print("{:3.0f}:{:02.0f}".format(*divmod(int(time.monotonic() - self.started), 60)), text, flush=True)

    def note(self, text):
        self.steps[-1].notes.append(text)
        self.log(f"  {text}")

    # ---- for events

    def choose(self, choices):
        choice = self.random.choice(choices)
        self.steps[-1].choices.append(choice)
        self.note(" and ".join(map(str, choice)) if isinstance(choice, tuple) else str(choice))
        return choice

    def choose_node(self):
        return self.choose([*self.site.brokers, self.site.active_controller()])

    def choose_disk(self, machine):
        return machine.disks[self.choose(["metadata disk", "data disk"]) == "data disk"]

    def is_served_within(self, seconds):
        since = time.monotonic() + events.FAULT_SECONDS
        while (waiting := self.applications.unserved(since, lambda *_: True)) and time.monotonic() < since + seconds:
            time.sleep(0.5)
        return not waiting

    def expect_writes(self, is_expected=lambda client, partition: True):
        since = time.monotonic()
        return self.expect(NO_SERVICE, lambda: self.applications.unserved(
            since, lambda client, partition: client.kind == "producer" and is_expected(client, partition)), WRITE_SECONDS)

    def expect_service(self):
        if not self.expect_writes():
            return False
        since = time.monotonic()
        return self.expect(NO_SERVICE, lambda: self.applications.unserved(since, lambda *_: True))

    def expect_failover(self):
        """Lets a fault take effect, and then expects service in spite of it."""
        time.sleep(events.FAULT_SECONDS)
        self.expect_service()

    @contextlib.contextmanager
    def without_outage(self):
        """For what the manual says that producers hardly notice."""
        since = time.monotonic()
        yield
        self.expect_writes()
        producers = {client.application for client in self.applications.running if client.kind == "producer"}
        self.report_all((NO_SERVICE, f"{stall.application} waited {stall.end - stall.start:.0f} s on partition {stall.partition}")
                        for stall in self.applications.stalls
                        if stall.application in producers and stall.end - max(stall.start, since) > HICCUP_SECONDS)

    def expect_replicas(self):
        if not self.expect(NO_RECOVERY, self.site.status_problem):
            raise Stuck

    # ---- findings

    def report(self, anomaly, text):
        text = shortened(" ".join(text.replace(f"{self.site.directory}/", "").split()), 800)
        self.findings.append(Finding(self.steps[-1], anomaly, text))
        self.log(f"  FAILED: {anomaly}: {text}")

    def report_all(self, violations):
        """Reports the first of each anomaly and subject."""
        groups = {}
        for anomaly, text in violations:
            groups.setdefault((anomaly, text.split()[0]), []).append(text)
        for (anomaly, _), texts in groups.items():
            self.report(anomaly, texts[0] + f" (and {len(texts) - 1} more)" * (len(texts) > 1))

    def expect(self, anomaly, find_problem, seconds=TIMEOUT):
        """Waits until there is no problem. Otherwise reports it and returns False."""
        since = time.monotonic()
        while problem := find_problem():
            if (waited := time.monotonic() - since) > seconds:
                self.report(anomaly, f"after {waited:.0f} s: {problem}")
                return False
            time.sleep(1)
        return True

    def check_stalls(self):
        stalls = [stall for stall in (*self.applications.current_stalls(), *self.applications.stalls)
                  if stall[:3] not in self.silent_stalls and stall.end - stall.start > SILENCE_SECONDS
                  and self.monitor.longest_silence(stall.start, stall.end) > SILENCE_SECONDS]
        self.silent_stalls |= {stall[:3] for stall in stalls}
        self.report_all((SILENT_STALL, f"{stall.application} had no service on partition {stall.partition} for {stall.end - stall.start:.0f} s, "
                                       "while the doctor and /health saw no problem") for stall in stalls)

    # ---- steps

    def begin(self, name):
        self.steps.append(Step(name, time.monotonic()))
        self.log(name.replace("_", " "))
        return self.steps[-1]

    def perform(self, event):
        """Runs an event, and waits for the recovery."""
        step = self.begin(event.__name__)
        try:
            try:
                event(self)
            except (AssertionError, NodeFailed) as error:
                self.report(FAILED_PROCEDURE, str(error))
                raise Stuck from error
            step.end = time.monotonic()
            self.expect_recovery()
        finally:
            self.check_stalls()
        return step

    def expect_recovery(self):
        self.restart_crashed_nodes()
        self.expect_replicas()
        if not self.expect_service():
            raise Stuck
        since = time.monotonic()
        self.expect(LASTING_ALARM, lambda: self.monitor.alarms(since), ALARM_SECONDS)
        if not self.logs:  # afterward, events take records that the standby has
            self.expect(STALE_STANDBY, self.standby.problem)

    def restart_crashed_nodes(self):
        for machine in (*self.site.machines, self.standby):
            if machine.process and not machine.running():
                self.report(CRASH, f"{machine} exited with code {machine.process.returncode}: {machine.output(3)}")
                machine.process = None
                machine.launch()

    def run(self, schedule):
        """`schedule` yields the events."""
        def start(_):
            self.site.set_up()
            self.applications.create()
            self.standby.set_up()
            self.applications.start()
            self.applications.start_job()
            self.expect(NO_RECOVERY, lambda: self.site.status_problem() or self.applications.starting_programs())
            self.expect_service()

        def calm(_):
            time.sleep(max(CALM_SECONDS, (time.monotonic() - self.started) / 10))

        ends_with_blackout, postponed = False, []
        try:
            self.perform(start)
            first = self.perform(calm)
            for event in schedule:
                if event in disasters.DISASTERS.values():
                    postponed.append(event)
                elif event is events.blackout and not self.site.layout.has_durable_acks:
                    ends_with_blackout = True
                else:
                    self.perform(event)
            last = self.perform(calm)
            self.report_all(growth.usage_violations(self.monitor.usage, (first.start, first.end), (last.start, last.end)))
            self.check_files()
            self.report_all((UNAUTHORIZED_ACCESS, text) for text in self.applications.trespass())
            self.report_all((IDLE_CHECK, f"{machine} has no samples of its memory") for machine in self.site.machines
                            if not any(sample.time > last.start for sample in self.monitor.usage[machine.host]))
        except Stuck:
            ends_with_blackout, postponed = False, []
        self.judge_history()
        with contextlib.suppress(Stuck):
            for event in postponed and [disasters.open_accounts, *postponed]:
                self.perform(event)
            if ends_with_blackout:
                self.perform(events.blackout)
                self.check_flushed_records()
        self.restart_crashed_nodes()
        self.report_all((IDLE_CHECK, f"monitoring failed: {error}") for error in self.monitor.errors)

    def check_files(self):
        def list_strays():
            replicas = self.site.replicas()
            return {str(path) for machine in self.site.machines for disk in machine.disks
                    for path in growth.stray_files(disk.path / "moldau", replicas[machine.number])}

        def lasting_strays():
            strays.intersection_update(list_strays())
            return sorted(strays)

        strays = list_strays()
        self.expect(growth.STRAY_FILES, lasting_strays)

    def judge_history(self):
        """Stops the writers, lets the consumers finish, and replays every topic."""
        self.begin("verdict")
        applications = self.applications
        if not applications.programs:
            return
        applications.stop_writers()
        self.expect(NO_SERVICE, applications.unfinished_writers)
        self.expect(NO_SERVICE, applications.busy_consumers)
        self.logs = {topic: applications.read(topic) for topic in workload.TOPICS}
        applications.kill()
        self.expect(WRONG_COUNT, lambda: self.miscounted_partitions("totals"))
        self.report_all(anomalies.violations(applications.clients, applications.events, self.logs))
        self.expect(STALE_STANDBY, self.standby_differences)
        self.expect(INCOMPLETE_BACKUP, lambda: self.site.missing_from_backup(workload.TOPICS))
        self.occasions = anomalies.occasions(self.site.layout, applications.events, self.logs) | self.site.verify_store()
        self.occasions["wakeups of sleeping partitions"] = self.site.count_wakeups()
        self.report_all((IDLE_CHECK, f"there were no {name}") for name, count in self.occasions.items() if count <= 0)

    def standby_differences(self):
        """Compares what a consumer gets, and then the bytes. Each side compacts by itself."""
        topics = [topic for topic in self.logs.keys() - {"profiles", "reminders.scheduled"}
                  if self.applications.read(topic, cluster=self.standby) != self.logs[topic]]
        done = self.site.attempt(f"moldau mirror verify from-site --source-config {self.site.admin_file}", MOLDAU_BOOTSTRAP_SERVER=self.standby.bootstrap)
        return f"{topics} differ: {done.stdout}{done.stderr}" if topics or done.returncode else ""

    def miscounted_partitions(self, topic):
        """Compares the count of `topic describe` with what a consumer gets."""
        counts = {each["partition"]: each["records"] for each in self.site.query(f"topic describe {topic}")["partitions"]}
        return [f"{topic}-{partition} has {len(records)} records, not {counts[partition]}"
                for partition, records in self.applications.read(topic).items() if len(records) != counts[partition]]

    def check_flushed_records(self):
        self.applications.stop_writers()
        self.expect(NO_SERVICE, self.applications.unfinished_writers)
        for topic in self.logs.keys() - {"profiles"}:  # whose records have been replaced
            log = self.applications.read(topic)
            self.report_all(Violation(Anomaly.LOST_WRITE, f"{topic}: partition {partition} has lost or changed records that were flushed")
                            for partition, records in self.logs[topic].items() if log[partition][:len(records)] != records)
