"""Site: the machines of the soak, and the cluster on them as docs/production.md sets it up.

It must be created in a network namespace of its own. Each machine has a directory that stands for its root:

    host1/etc/moldau    host1/disks/a    host1/disks/b    host1/node.log
"""
import collections
import contextlib
import dataclasses
import json
import os
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.request
import uuid

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

from tests.harness import apache_kafka, pages
from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, eventually
from tests.harness.clients import Security
from tests.harness.network import Network
from tests.harness.node import ROOT, Node
from tests.harness.object_stores import Minio
from tests.harness.volume import enter_mount_namespace
from tests.soak import workload

MANUAL = (ROOT / "docs" / "production.md").read_text()
CONTROLLERS, BROKERS, RACKS = 3, 4, 3
DISK_MB = 2048
PASSWORD = "only-for-the-soak"


@dataclasses.dataclass(frozen=True)
class Layout:
    has_old_features: bool
    has_dedicated_controllers: bool
    has_durable_acks: bool

    @classmethod
    def of(cls, seed):
        """Any eight consecutive seeds have all layouts."""
        return cls(bool(seed & 1), bool(seed & 2), bool(seed & 4))

    @property
    def release(self):
        return "3.9" if self.has_old_features else "4.4"

    def __str__(self):
        return (f"{'dedicated' if self.has_dedicated_controllers else 'combined'} controllers, the features of Kafka {self.release}, "
                f"{'with' if self.has_durable_acks else 'no'} durable acknowledgments")


class Machine(Node):
    def __init__(self, site, number):
        super().__init__("moldau", site.directory / f"host{number}", 9092, program=site.program)
        self.site, self.number, self.host, self.rack = site, number, f"host{number}", f"rack-{(number - 1) % RACKS + 1}"
        self.is_controller = number <= CONTROLLERS
        self.is_broker = not (self.is_controller and site.layout.has_dedicated_controllers)
        self.environment = {"NODE_ID": str(number), "HOST": self.host, "RACK": self.rack, "AWS_REGION": site.store.region,
                            "AWS_ACCESS_KEY_ID": site.store.access_key_id, "AWS_SECRET_ACCESS_KEY": site.store.secret_access_key}
        self.disks = [site.world.new_volume(name, DISK_MB, self.directory / "disks") for name in ("ab" if self.is_broker else "a")]
        check(all(disk.kind == "ext4" for disk in self.disks), "the soak needs loop devices and mkfs.ext4")
        self.configure()
        self.renew_certificate()
        self.boot()

    def __repr__(self):
        return self.host

    @property
    def properties_file(self):
        return self.directory / "etc" / "moldau" / "server.properties"

    def localize(self, text):
        return re.sub(r"/etc/moldau|/disks/", lambda path: f"{self.directory}{path[0]}", text).replace("store:9000", f"store:{self.site.store.port}")

    def configure(self):
        sections = {"Every node": True, "Every broker": self.is_broker, "Broker and controller": self.is_broker and self.is_controller,
                    "Only a broker": not self.is_controller, "Only a controller": not self.is_broker,
                    "Durable acknowledgments": self.is_broker and self.site.layout.has_durable_acks}
        self.properties = {key: value for heading, applies in sections.items() if applies for key, value in pages.properties(MANUAL, heading).items()}
        self.properties["moldau.partition.sleep.ms"] = workload.SLEEP_MS
        self.properties_file.parent.mkdir(parents=True)
        self.properties_file.write_text(self.localize("".join(f"{key}={value}\n" for key, value in self.properties.items())))
        shutil.copy(self.site.authority.certificate, self.properties_file.with_name("ca.pem"))

    def renew_certificate(self):
        self.certificate = self.site.authority.issue(self.host, days=365)
        self.certificate.both.rename(self.properties_file.with_name("node.pem"))

    def boot(self):
        """A node tells a power loss from a crash by the kernel's boot id."""
        (self.directory / "boot_id").write_text(f"{uuid.uuid4()}\n")

    def command(self):
        return [*self.site.network.inside(self.number), "sh", "-c", 'mount --bind boot_id /proc/sys/kernel/random/boot_id && exec "$@"', "sh",
                self.program, "server", self.properties_file]

    def end_service(self):
        """Stops a node with a failed disk, which may exit with an error, but not crash."""
        code = self.end(signal.SIGTERM, TIMEOUT)
        check(code in (0, 1), f"{self} exited with code {code}: {self.output(3)}")

    def get(self, path):
        """Returns the status and body of a request to the HTTP port, or 0 and the error."""
        try:
            with urllib.request.urlopen(f"http://{self.host}:9644{path}", timeout=5) as response:
                return response.status, response.read().decode().strip()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode().strip()
        except OSError as error:
            return 0, f"no response ({error})"

    def metadata(self):
        """This broker's view; None if it does not respond. The moldau command would also wait for the other brokers."""
        admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0, **self.site.security("admin").for_librdkafka()})
        with contextlib.suppress(KafkaException):
            return admin.list_topics(timeout=3)

    def leader_of(self, replica):
        (topic, partition), metadata = replica.rsplit("-", 1), self.metadata()
        return metadata and metadata.topics[topic].partitions[int(partition)].leader

    def http(self, path):
        return self.get(path)[1]

    def output(self, lines=1):
        return super().output(lines)

    def is_responsive(self):
        return self.running() and self.get("/ready")[0] == 200


class Site:
    def __init__(self, world, layout):
        self.world, self.layout, self.directory = world, layout, world.directory
        self.program = shutil.copy(world.program, self.directory / "moldau")  # a build may replace the original
        count = BROKERS + CONTROLLERS * layout.has_dedicated_controllers
        enter_mount_namespace()
        subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "namespaces", "/run/netns"], check=True)  # lets soaks run side by side
        self.network = world.enter_context(contextlib.closing(Network(world.port, count + 2)))  # with the spare and the standby
        names = {"127.0.0.1": f"localhost {os.uname().nodename}", self.network.address(0): "store",
                 **{self.network.address(number): f"host{number}" for number in range(1, count + 3)}}
        (self.directory / "hosts").write_text("".join(f"{address} {name}\n" for address, name in names.items()))
        subprocess.run(["mount", "--bind", self.directory / "hosts", "/etc/hosts"], check=True)
        self.authority = Authority(self.directory / "authority", days=3650)
        self.store = Minio(world, self.authority, host="store", bucket="history", prefix="production/").start()
        *self.machines, self.spare = [world.enter_context(Machine(self, number)) for number in range(1, count + 2)]
        self.admin_file = self.write_client_file("admin", self.security("admin").for_java())

    @property
    def brokers(self):
        return [machine for machine in self.machines if machine.is_broker]

    @property
    def bootstrap(self):
        return ",".join(broker.bootstrap for broker in self.brokers)

    def security(self, user):
        return Security("SASL_SSL", self.authority.certificate, mechanism="SCRAM-SHA-512", username=user, password=PASSWORD)

    def write_client_file(self, name, settings):
        path = self.directory / f"{name}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return path

    # ---- the operator's terminal

    def attempt(self, command, seconds=TIMEOUT, **variables):
        """Runs a shell command as the administrator. Its exit code is 124 if it takes too long."""
        environment = {**os.environ, "PATH": f"{self.directory}:{os.environ['PATH']}", "MOLDAU_BOOTSTRAP_SERVER": self.bootstrap,
                       "MOLDAU_COMMAND_CONFIG": str(self.admin_file), "PASSWORD": PASSWORD, **variables}
        return subprocess.run(["timeout", "-k", "5", str(seconds), "bash", "-c", command], env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True)

    def run(self, command, **options):
        done = self.attempt(command, **options)
        check(done.returncode == 0, f"`{command}` exited with {done.returncode}: {done.stdout[-1000:]}{done.stderr[-1000:]}")
        return done.stdout

    def query(self, arguments):
        """Returns the JSON output of a moldau command, whatever its exit code; None if there is none."""
        return json.loads(self.attempt(f"moldau --json --timeout 10s {arguments}").stdout or "null")

    def follow(self, heading, machine, **variables):
        """Runs the commands under a heading of the manual."""
        for command, _ in pages.commands(dict(pages.sections(MANUAL))[heading]):
            self.run(machine.localize(command), **machine.environment, **variables)

    def start(self, machines):
        for machine, started in [(machine, machine.launch()) for machine in machines]:
            machine.wait_until_ready(started)

    def set_up(self):
        controllers, others = self.machines[:CONTROLLERS], self.machines[CONTROLLERS:]
        for machine in controllers:
            self.follow("Format the controllers", machine, CLUSTER_ID=apache_kafka.CLUSTER_ID, RELEASE=self.layout.release)
        self.start(controllers)
        if self.layout.has_dedicated_controllers:
            self.admit_first_broker(others[0])
            self.start(others[:1])
        for machine in (*others, self.spare):
            self.follow("Admit a broker", machine)
        self.start([machine for machine in others if not machine.running()])
        self.follow("Default quotas", controllers[0])

    def admit_first_broker(self, machine):
        settings = Security("SSL", self.authority.certificate).for_java() | {
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.authority.issue("admin").both}
        file = self.write_client_file("admin-certificate", settings)
        (command, _), = pages.commands(dict(pages.sections(MANUAL))["Admit the first broker"])
        _, *arguments = command.replace("$HOST", machine.host).replace(file.name, str(file)).split()
        with contextlib.closing(self.world.tools) as tools:
            tools.run("kafka-acls", *arguments).ok()

    def status_problem(self):
        """Returns the output of `cluster status`, unless the cluster is healthy."""
        if self.status().get("healthy"):
            return ""
        done = self.attempt("moldau cluster status --timeout 10s")
        return done.stdout + done.stderr or "no status"

    def status(self):
        return self.query("cluster status") or {}

    def active_controller(self):
        return self.machines[eventually(lambda: self.query("cluster quorum"), "the quorum responds")["leader"] - 1]

    def replicas(self, only_leaders=False):
        """Returns broker id -> the directory names of its replicas."""
        topics = " ".join(topic["topic"] for topic in json.loads(self.run("moldau --json topic list --internal")))
        replicas = collections.defaultdict(set)
        for topic in map(json.loads, self.run(f"moldau --json topic describe {topics}").splitlines()):
            for partition in topic["partitions"]:
                for broker in [partition["leader"]] if only_leaders else partition["replicas"]:
                    replicas[broker].add(f"{topic['topic']}-{partition['partition']}")
        return replicas

    def missing_from_backup(self, topics):
        """Returns topic -> the number of offsets that a restore would lose, where there are any."""
        done = self.attempt(f"moldau --json tiers verify -c {self.brokers[0].properties_file}", **self.brokers[0].environment)
        found = json.loads(done.stdout or "{}").get("topics", {})
        return {topic: count for topic in topics if (count := found.get(topic, {}).get("pending_offsets", "unknown"))}

    def count_wakeups(self):
        """Since the brokers last started."""
        samples = (re.search(r"^moldau_partition_wakeups_total (\S+)", broker.http("/metrics"), re.M) for broker in self.brokers)
        return sum(int(float(sample[1])) for sample in samples if sample)

    def verify_store(self):
        """Checks the store as docs/backup-and-restore.md says. Returns how much there was to check."""
        self.run(f"moldau tiers verify --deep -c {self.brokers[0].properties_file}", seconds=10 * TIMEOUT, **self.brokers[0].environment)
        return {"segments in the store": sum(key.endswith(".rsm-manifest") for key in self.store.list()),
                "objects of the backup": len(self.store.list("moldau/objects/"))}
