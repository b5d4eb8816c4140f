"""The container image, unpacked and run on its own host as a container runtime would.

Each Testcontainers Kafka module starts a container whose command waits for a script, writes the script once it
knows the external address, and waits for a log line. VARIANTS reproduces this for Testcontainers for Java 2.0,
Python 4.15 and Go 0.45.
"""
import contextlib
import json
import os
import re
import signal
import subprocess
import tarfile
import urllib.error
import urllib.request

import pytest

from tests.clients.packages.commands import run
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary

TOPICS = {
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1", "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0"
}
INTERNAL = {"KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER"}
CONTROLLER = {
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_NODE_ID": "1", **INTERNAL, **TOPICS
}
TRANSACTIONS = {
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1", "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
    "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": "9223372036854775807"
}
CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"


class Variant:
    def __init__(self, port, shell, script, start, line, environment):
        self.port, self.shell, self.script = port, shell, script  # `shell` is empty if the script is executed directly
        self.start, self.line, self.environment = start, line, environment


VARIANTS = {
    "Java": Variant(
        9092, "", "/tmp/testcontainers_start.sh",
        "#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{host}:9092,BROKER://{name}:9093\n"
        "/etc/kafka/docker/run \n",
        ".*Transitioning from RECOVERY to RUNNING.*", {
            "CLUSTER_ID": CLUSTER_ID,
            "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094", **CONTROLLER,
            **TRANSACTIONS
        }),
    "Go": Variant(
        9093, "bash ", "/usr/sbin/testcontainers_start.sh",
        "#!/bin/bash\nsource /etc/confluent/docker/bash-config\n"
        "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{host}:9093,BROKER://{name}:9092\n"
        "echo Starting Kafka KRaft mode\n"
        "sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure\n"
        "echo 'kafka-storage format --ignore-formatted -t \"$(kafka-storage random-uuid)\""
        " -c /etc/kafka/kafka.properties' >> /etc/confluent/docker/configure\n"
        "echo '' > /etc/confluent/docker/ensure\n/etc/confluent/docker/configure\n/etc/confluent/docker/launch",
        ".*Transitioning from RECOVERY to RUNNING.*", {
            "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
            "KAFKA_BROKER_ID": "1", "KAFKA_REST_BOOTSTRAP_SERVERS": "PLAINTEXT://0.0.0.0:9093", **CONTROLLER,
            **TRANSACTIONS
        }),
    "Python": Variant(
        9093, "sh ", "/tc-start.sh",
        "#!/bin/bash\n\nsed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure\n"
        f"echo 'kafka-storage format --ignore-formatted -t {CLUSTER_ID} -c /etc/kafka/kafka.properties'"
        " >> /etc/confluent/docker/configure\n\n"
        "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{host}:9093,BROKER://$(hostname -i):9092\n"
        ". /etc/confluent/docker/bash-config\n/etc/confluent/docker/configure\n/etc/confluent/docker/launch",
        ".*Kafka Server started.*", {
            "CLUSTER_ID": CLUSTER_ID,
            "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
            "KAFKA_BROKER_ID": "1", "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": "10000000", **CONTROLLER
        }),
    "Python, with ZooKeeper": Variant(
        9093, "sh ", "/tc-start.sh",
        "#!/bin/bash\n\necho 'clientPort=2181' > zookeeper.properties\n"
        "echo 'dataDir=/var/lib/zookeeper/data' >> zookeeper.properties\n"
        "echo 'dataLogDir=/var/lib/zookeeper/log' >> zookeeper.properties\n"
        "zookeeper-server-start zookeeper.properties &\n"
        "export KAFKA_ZOOKEEPER_CONNECT='localhost:2181'\n\n"
        "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{host}:9093,BROKER://$(hostname -i):9092\n"
        ". /etc/confluent/docker/bash-config\n/etc/confluent/docker/configure\n/etc/confluent/docker/launch",
        r".*\[KafkaServer id=\d+\] started.*", {
            "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092", "KAFKA_BROKER_ID": "1",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": "10000000", **INTERNAL, **TOPICS
        }),
}


def certificates(directory, name):
    """Writes a CA certificate (ca.crt) and a signed certificate for the host `name` (node.crt and node.key)."""
    directory.mkdir()
    (directory / "names").write_text(f"subjectAltName=DNS:{name}\n")
    for command in ("req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=authority -days 2",
                    "req -newkey rsa:2048 -nodes -keyout node.key -out node.csr -subj /CN=node",
                    "x509 -req -in node.csr -CA ca.crt -CAkey ca.key -CAcreateserial -out node.crt -days 2 -extfile names"):
        run("openssl", *command.split(), cwd=directory)


class Container:
    """A new container from the image, on a host of the test network. `command` overrides the image's command."""
    def __init__(self, world, environment=None, command=None, files=None, host=1, hostname="moldau-test"):
        self.directory = world.directory / f"container-{len(list(world.directory.glob('container-*')))}"
        self.root = self.directory / "root"
        self.inside = world.network.inside(host)
        self.host, self.name = world.network.address(host), hostname
        with tarfile.open(world.package("moldau-*-image.tar", "image")) as image:
            manifest = json.load(image.extractfile("manifest.json"))[0]
            config = json.load(image.extractfile(manifest["Config"]))["config"]
            for layer in manifest["Layers"]:
                with tarfile.open(fileobj=image.extractfile(layer)) as content:
                    content.extractall(self.root, numeric_owner=True, filter="fully_trusted")
        for mounted in ("dev", "proc"):
            (self.root / mounted).mkdir()
        for path, text in ({"/etc/hosts": f"127.0.0.1 localhost\n{self.host} {self.name}\n"} | (files or {})).items():
            self.write(path, text)
        user = run("chroot", self.root, "id", "-u", config["User"]).strip()
        variables = [
            *config["Env"], f"HOSTNAME={self.name}", *(f"{key}={value}" for key, value in (environment or {}).items())
        ]
        enter = (
            'mount --rbind /dev "$0/dev"; mount -t proc proc "$0/proc"; hostname "$1"; '
            'exec chroot --userspec "$3:$3" --groups "" "$0" /bin/sh -c \'cd "$0"; exec env -i "$@"\' "$2" "${@:4}"')
        self.log_file = self.directory / "log"
        with open(self.log_file, "wb") as log:
            self.process = subprocess.Popen([
                *self.inside, "unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "bash", "-c", enter,
                str(self.root), self.name, config["WorkingDir"], user, *variables, *(command or config["Cmd"])
            ], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def write(self, path, content, mode=0o644):
        """Atomically writes a file into the container."""
        target = self.root / path[1:]
        new = target.with_name(target.name + ".new")
        new.write_bytes(content if isinstance(content, bytes) else content.encode())
        new.chmod(mode)
        new.rename(target)

    def output(self):
        return self.log_file.read_text(errors="replace")

    def wait_for_line(self, pattern):
        def has_line():
            check(self.process.poll() is None, f"the container has exited; its log:\n{self.output()[-2000:]}")
            return re.search(pattern, self.output())

        eventually(has_line, f"the log has a line matching {pattern}")

    def init_pid(self):
        return int(run("pgrep", "--parent", self.process.pid))

    def execute(self, *args):
        """Runs a command in the container, like `docker exec`."""
        return run("nsenter", "--target", self.init_pid(), "--all", "--root", "--wd=/", "env",
                   "PATH=/usr/bin:/bin", *args)

    def close(self):
        if self.process.poll() is None:
            os.kill(self.init_pid(), signal.SIGKILL)  # killing PID 1 kills the whole container
        self.process.wait(TIMEOUT)


def round_trip(address):
    """Produces and consumes a record from outside the container."""
    moldau = [moldau_binary(), "--bootstrap-server", address]
    run(*moldau, "topic", "create", "greetings")
    run("bash", "-c", 'echo hello | "$@"', "bash", *moldau, "produce", "greetings")
    equal(run(*moldau, "consume", "greetings", "--from-beginning", "--until-end"), "hello\n", "the records")


@pytest.mark.parametrize("name", VARIANTS, ids=lambda name: name.replace(", with ", "-"))
def test_testcontainers(world, name):
    """The image starts under Testcontainers and serves external clients."""
    variant = VARIANTS[name]
    wait = f"while [ ! -f {variant.script} ]; do sleep 0.1; done; {variant.shell}{variant.script}"
    with contextlib.closing(Container(world, variant.environment, ["sh", "-c", wait])) as container:
        container.write(variant.script,
                        variant.start.replace("{host}", container.host).replace("{name}", container.name), 0o777)
        container.wait_for_line(variant.line)
        round_trip(f"{container.host}:{variant.port}")


def at_published_port(container, path):
    """Returns the response body, even for an error, that a browser gets through a port published on localhost."""
    request = urllib.request.Request(f"http://{container.host}:9644{path}", headers={"Host": "localhost:9644"})
    try:
        return urllib.request.urlopen(request, timeout=TIMEOUT).read()
    except urllib.error.HTTPError as error:
        return error.read()


def test_console(world):
    """The documented environment variable exposes the console on the published port."""
    environment = {"KAFKA_MOLDAU_CONSOLE_REMOTE_ACCESS": "read-write"}
    with contextlib.closing(Container(world, environment=environment, files={"/etc/hosts": "127.0.0.1 localhost\n"})) as container:
        container.wait_for_line("RUNNING")
        container.execute("moldau", "topic", "create", "inside")
        page = at_published_port(container, "/api/topics")
        check(b'"inside"' in page, f"the topics from outside: {page[:500]}")


def test_plain(world):
    """The image works without configuration, reports its health, and shuts down cleanly on SIGTERM."""
    files = {"/etc/hosts": "127.0.0.1 localhost\n"}
    with contextlib.closing(Container(world, files=files)) as container:
        container.wait_for_line("RUNNING")
        container.execute("wget", "-q", "-O", "/dev/null", "http://127.0.0.1:9644/ready")
        container.execute("moldau", "topic", "create", "inside")
        for path, content in {"/ready": b"ready", "/metrics": b"inside", "/api/topics": b"KAFKA_MOLDAU_CONSOLE_REMOTE_ACCESS=read-write"}.items():
            page = at_published_port(container, path)
            check(content in page, f"{path} from outside: {page[:500]}")
        os.kill(container.init_pid(), signal.SIGTERM)
        eventually(lambda: container.process.poll() is not None, "the container has exited")
        check("stopped cleanly" in container.output(), f"its log:\n{container.output()[-1000:]}")


def test_settings(world):
    """Configs come from a mounted file and from environment variables, which take precedence."""
    environment = {
        "KAFKA_NUM_PARTITIONS": "4", "KAFKA_LOG_RETENTION_MS": "3600000", "KAFKA_HEAP_OPTS": "-Xmx1g",
        "KAFKA_LOG_DIRS": "/tmp/a_b"
    }
    mounted = ("process.roles=broker,controller\nnode.id=7\nlisteners=PLAINTEXT://:9092\nnum.partitions=9\n"
               "advertised.listeners=PLAINTEXT://localhost:9092\nauto.create.topics.enable=false")
    files = {"/mnt/shared/config/server.properties": mounted}
    with contextlib.closing(Container(world, environment, files=files)) as container:
        container.wait_for_line("node 7: ready")
        output = container.execute("moldau", "cluster", "config", "--broker", "7", "--all")
        actual = dict(re.findall(r"^(\S+) +(\S+)", output, re.M))
        expected = {
            "num.partitions": "4", "log.retention.ms": "3600000", "auto.create.topics.enable": "false",
            "log.dirs": "/tmp/a_b"
        }
        equal({key: actual.get(key) for key in expected}, expected, "the settings")


def test_key_stores(world):
    """Key stores and their passwords are files in /etc/kafka/secrets, as for Apache Kafka's image."""
    directory = world.directory / "stores"
    certificates(directory, "localhost")
    for command in ("-inkey node.key -in node.crt -out node.p12", "-nokeys -in ca.crt -out trusted.p12"):
        run("openssl", "pkcs12", "-export", "-passout", "pass:secret", *command.split(), cwd=directory)
    environment = {
        "KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_LISTENERS": "SSL://:9093",
        "KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9093", "KAFKA_SECURITY_INTER_BROKER_PROTOCOL": "SSL",
        "KAFKA_SSL_CLIENT_AUTH": "required", "KAFKA_SSL_KEYSTORE_FILENAME": "node.p12",
        "KAFKA_SSL_TRUSTSTORE_FILENAME": "trusted.p12", "KAFKA_SSL_KEY_CREDENTIALS": "password",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "password"
    }
    client = "security.protocol=SSL\n" + "".join(
        f"ssl.{kind}.location=/etc/kafka/secrets/{name}.p12\nssl.{kind}.type=PKCS12\nssl.{kind}.password=secret\n"
        for kind, name in {"keystore": "node", "truststore": "trusted"}.items())
    files = {f"/etc/kafka/secrets/{name}": (directory / name).read_bytes() for name in ("node.p12", "trusted.p12")}
    files |= {"/etc/kafka/secrets/password": "secret\n", "/tmp/client.properties": client}
    with contextlib.closing(Container(world, environment, files=files)) as container:
        container.wait_for_line("RUNNING")
        status_output = container.execute("moldau", "-b", "localhost:9093", "-C", "/tmp/client.properties", "cluster", "status")
        check("healthy" in status_output, status_output)
