"""Applications: runs the clients of workload.py, and follows their progress. Times are seconds of time.monotonic()."""
import collections
import pathlib
import threading
import time

from tests.harness import apache_kafka
from tests.harness.application import JavaApplication
from tests.harness.traffic import Program, read_partitions
from tests.soak import workload

# The event that shows that a kind of client is being served.
PROGRESS = {"producer": "acknowledged", "transactions": "acknowledged", "reader": "read", "member": "committed", "worker": "processed"}
MIN_STALL_SECONDS = 10
QUIET_SECONDS = 15

Stall = collections.namedtuple("Stall", "application partition start end")


def install_job(directory):
    return JavaApplication(directory / "totals", pathlib.Path(__file__).with_name("Totals.java"),
                           f"org.apache.kafka:kafka-streams:{apache_kafka.VERSION}")


class Applications:
    def __init__(self, site, job):
        self.site, self.job, self.programs, self.runs = site, job, [], 0
        self.clients = {client.name: client for client in workload.clients_of(site.layout)}
        self.partitions = dict.fromkeys(workload.TOPICS, workload.PARTITIONS)
        self.events = collections.defaultdict(list)  # by topic
        self.progress = {}  # (application, partition) -> its latest event of PROGRESS
        self.running = []  # clients
        self.stalls = []  # that have ended
        self.lock = threading.Lock()

    def create(self):
        commands = [f"topic create {topic} -p {workload.PARTITIONS} {options}" for topic, options in workload.TOPICS.items()]
        for client in self.clients.values():
            commands += [f"user add {client.user} <<<$PASSWORD", f"acl add {client.user} {client.rights()}"]
            if client.kind == "worker":
                commands.append(f"group alter {client.group} --set share.auto.offset.reset=earliest")
        commands += ["user add totals <<<$PASSWORD", "acl add totals read --topic orders --group totals",
                     "acl add totals write --topic totals --transactional-id totals --prefix", "acl add totals all --topic totals- --prefix"]
        for command in dict.fromkeys(commands):
            self.site.run(f"moldau {command}")

    def options_of(self, client):
        security, rack = self.site.security(client.user), f"rack-{workload.LIBRARIES.index(client.library) + 1}"
        settings = security.for_java() if client.library == "java" else security.for_librdkafka()
        settings |= workload.SETTINGS.get(client.library, {}) | ({"client.rack": rack} if client.kind == "reader" else {}) | client.settings
        return {"name": client.name, "kind": client.kind, "topic": client.topic, "group": client.group, "bootstrap": self.site.bootstrap,
                "partitions": self.partitions[client.topic], "pause_ms": 120, "security": security.to_json(), "rack": rack,
                "settings": settings, **client.options}

    def start(self, kinds=tuple(PROGRESS)):
        self.running = [client for client in self.clients.values() if client.kind in kinds]
        self.runs += 1
        self.programs = [Program(library, [self.options_of(client) for client in self.running if client.library == library],
                                 self.site.directory / f"history-{self.runs}-{library}.txt") for library in workload.LIBRARIES]

    def start_job(self, changes=None):
        settings = {"application.id": "totals", "bootstrap.servers": self.site.bootstrap, "processing.guarantee": "exactly_once_v2",
                    "state.dir": "state", "commit.interval.ms": 1000, "request.timeout.ms": 5000, "session.timeout.ms": 20_000,
                    "max.block.ms": 20_000, "default.api.timeout.ms": 20_000, "metadata.max.age.ms": 10_000, "topic.segment.ms": 60_000,
                    **self.site.security("totals").for_java(), **(changes or {})}
        self.job.start(*(f"{key}={value}" for key, value in settings.items()))

    def kill(self):
        self.update()
        with self.lock:
            while self.programs:
                self.programs.pop().kill()
            self.progress.clear()
        self.job.kill()

    def update(self):
        with self.lock:
            for program in self.programs:
                program.update()
            for event in sorted((event for program in self.programs for event in program.events), key=lambda event: event.time):
                self.record(event)
            for program in self.programs:
                program.events.clear()

    def record(self, event):
        client = self.clients[event.client]
        self.events[client.topic].append(event)
        if event.kind == PROGRESS[client.kind]:
            key = client.application, event.details[0]
            if key in self.progress and event.time - self.progress[key].time > MIN_STALL_SECONDS * 1000:
                self.stalls.append(Stall(*key, self.progress[key].time / 1000, event.time / 1000))
            self.progress[key] = event

    def current_stalls(self):
        self.update()
        with self.lock:
            stalls = [Stall(*key, event.time / 1000, time.monotonic()) for key, event in self.progress.items()]
        return [stall for stall in stalls if stall.end - stall.start > MIN_STALL_SECONDS]

    def unserved(self, since, is_expected):
        """Describes the applications and partitions without progress since then, among those for which
        is_expected(client, partition). For a writer, only records that it sent since then count.
        """
        self.update()
        waiting = {}
        for client in self.running:
            for partition in range(self.partitions[client.topic]):
                event = self.progress.get((client.application, partition))
                if is_expected(client, partition) and (not event or (event.details[3] if client.is_writer else event.time) < since * 1000):
                    waiting.setdefault(client.application, set()).add(partition)
        return ", ".join(f"{application} {sorted(partitions)}" for application, partitions in waiting.items())

    def starting_programs(self):
        self.update()
        return [library for library, program in zip(workload.LIBRARIES, self.programs) if not program.reports.tell()]

    def stop_writers(self):
        self.stalls += self.current_stalls()
        for program in self.programs:
            program.next_phase()

    def unfinished_writers(self):
        self.update()
        return [library for library, program in zip(workload.LIBRARIES, self.programs) if not program.has_finished_writing]

    def busy_consumers(self):
        """Once the writers have stopped, those that have not gone quiet yet."""
        self.update()
        return {application for (application, _), event in self.progress.items() if time.monotonic() - event.time / 1000 < QUIET_SECONDS}

    def trespass(self):
        """Tries what an application has no right to do. Yields each attempt that is not denied."""
        file = self.site.write_client_file("trespasser", self.site.security("orders-reader").for_java())
        for command in ("moldau consume payments --from-beginning -n 1", "echo trespasser:0: | moldau produce orders", "moldau acl list"):
            done = self.site.attempt(command, MOLDAU_COMMAND_CONFIG=str(file))
            if done.returncode == 0 or "authoriz" not in done.stderr.lower():
                yield f"`{command}` as orders-reader exited with {done.returncode}: {done.stderr}"

    def read(self, topic, is_busy=False, cluster=None):
        """Replays a topic from its first record, which for a tiered one is in the store."""
        settings = {"bootstrap.servers": (cluster or self.site).bootstrap, "check.crcs": True, **self.site.security("admin").for_librdkafka()}
        return read_partitions(settings, topic, range(self.partitions[topic]), is_busy)
