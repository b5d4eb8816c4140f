"""Node: runs Moldau or Apache Kafka for a test, with the same server.properties.

    directory/server.properties   its configuration
    directory/data                its log directory
    directory/node.log            its output, across restarts
"""
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import time
import urllib.request

from tests.harness import apache_kafka
from tests.harness.checks import TIMEOUT

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("MOLDAU_BUILD", ROOT / "build" / "dev"))
DATA = ROOT / "tests" / "data"
PROGRAMS = ROOT / "tests" / "programs"
API_VERSIONS_V0 = struct.pack(">ihhih", 10, 18, 0, 1, -1)

# Exit codes of crashes: a ThreadSanitizer report (66), a failed assertion (SIGABRT), or a memory error.
CRASH_EXIT_CODES = (66, -signal.SIGABRT, -signal.SIGSEGV, -signal.SIGBUS, -signal.SIGILL)


def moldau_binary():
    return pathlib.Path(os.environ.get("MOLDAU_BINARY", BUILD / "moldau"))


class NodeFailed(Exception):
    """The node exited, or did not start in time."""


class Node:
    host = "127.0.0.1"

    def __init__(self, target, directory, port, properties=None, shards=None, environment=None, jvm=apache_kafka.SMALL_JVM,
                 version=apache_kafka.VERSION, program=None):
        self.target = target  # "moldau" or "kafka"
        self.program = program or moldau_binary()
        self.version = version  # Apache Kafka version
        self.directory = pathlib.Path(directory)
        self.port = port
        self.shards = shards
        self.jvm = jvm
        self.environment = environment or {}
        self.process, self.frozen = None, False
        self.log_start = 0  # the offset in node.log at which the output of the latest launch begins
        self.directory.mkdir(parents=True, exist_ok=True)
        self.properties = {
            "process.roles": "broker,controller", "node.id": "1",
            "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "PLAINTEXT",
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{port + 1}", "log.dirs": str(self.data),
            "offsets.topic.replication.factor": "1", "transaction.state.log.replication.factor": "1",
            "transaction.state.log.min.isr": "1", "share.coordinator.state.topic.replication.factor": "1",
            "share.coordinator.state.topic.min.isr": "1", "group.initial.rebalance.delay.ms": "0",
            "moldau.http.listener": f"127.0.0.1:{port + 2}",
        }
        if "TSAN_OPTIONS" in os.environ:  # sharing a thread would hide races between shards
            self.properties["moldau.shards.share.threads"] = "false"
        self.properties.update(properties or {})

    @property
    def data(self):
        return self.directory / "data"

    @property
    def bootstrap(self):
        return f"{self.host}:{self.port}"

    @property
    def properties_file(self):
        return self.directory / "server.properties"

    @property
    def log_file(self):
        self.wait_for_log()
        return self.directory / "node.log"

    def wait_for_log(self):
        """Waits until all that the node has logged is in its file: a line makes the thread that writes it runnable at once."""
        deadline = time.monotonic() + 5
        while self.is_writing_log() and time.monotonic() < deadline:
            time.sleep(0.001)

    def is_writing_log(self):
        if self.target == "kafka" or not self.running():
            return False
        try:
            return any(re.search(r"\(log\) [RD]", stat.read_text()) for stat in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/stat"))
        except OSError:
            return False

    def command(self):
        """Prepares the node's directory and returns the command line that starts it."""
        self.data.mkdir(exist_ok=True)
        self.properties_file.write_text("".join(f"{k}={v}\n" for k, v in self.properties.items()))
        if self.target == "kafka":
            if not (pathlib.Path(self.properties["log.dirs"].split(",")[0]) / "meta.properties").exists():
                self.format()
            return apache_kafka.java("kafka.Kafka", self.properties_file, jvm=self.jvm, level="INFO", version=self.version)
        return [str(self.program), "server", str(self.properties_file), *(["--override", f"moldau.shards={self.shards}"] if self.shards else [])]

    def format(self):
        """Formats an empty log directory for Apache Kafka. Moldau formats its log directories automatically."""
        apache_kafka.format_directory(self.properties_file, version=self.version)

    def start(self, seconds=TIMEOUT):
        """Starts the node on its existing data and waits until it is ready. Returns the startup time in seconds."""
        started = self.launch()
        self.wait_until_ready(started, seconds)
        return time.monotonic() - started

    def launch(self):
        """Starts the process without waiting for it. Returns the launch time (time.monotonic())."""
        assert self.process is None
        if self.is_responsive():
            raise NodeFailed(f"port {self.port} is in use")
        command = self.command()
        started = time.monotonic()
        with open(self.log_file, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(command, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env={**os.environ, **self.environment}, start_new_session=True)
        return started

    def wait_until_ready(self, started, seconds=TIMEOUT):
        """Waits until the node is ready, at most `seconds` after `started`."""
        while not self.is_ready():
            if self.process.poll() is not None:
                code, self.process = self.process.returncode, None
                raise NodeFailed(f"{self.target} exited with code {code} during startup; its output:\n{self.output()}")
            if time.monotonic() - started > seconds:
                self.kill()
                raise NodeFailed(f"{self.target} was not ready within {seconds} s; its output:\n{self.output()}")
            time.sleep(0.02 if self.target == "moldau" else 0.1)

    def is_ready(self):
        """True if the node responds and, if it is a broker, has been unfenced. Unlike Apache Kafka, a Moldau broker in a
        cluster responds before that.
        """
        if not self.is_responsive():
            return False
        if self.target == "kafka" or self.properties.get("process.roles") == "controller":
            return True
        with open(self.log_file, "rb") as log:
            log.seek(self.log_start)
            return re.search(rb"node \d+: ready", log.read()) is not None

    def is_responsive(self):
        """True if the node responds to an ApiVersions request without an error."""
        try:
            with socket.create_connection((self.host, self.port), timeout=1) as s:
                s.sendall(API_VERSIONS_V0)
                s.settimeout(2)
                head = s.recv(10, socket.MSG_WAITALL)
                return len(head) == 10 and head[8:] == b"\0\0"
        except OSError:
            return False

    def stop(self, seconds=TIMEOUT):
        """Stops the node with SIGTERM. Its exit code must be 0 (Apache Kafka: 143)."""
        code = self.end(signal.SIGTERM, seconds)
        if code not in (0, 143 if self.target == "kafka" else 0, -15 if self.target == "kafka" else 0):
            raise NodeFailed(f"{self.target} stopped with code {code}; its output:\n{self.output()}")

    def kill(self):
        """Kills the node. Fails if it had already crashed."""
        code = self.end(signal.SIGKILL, TIMEOUT)
        if code in CRASH_EXIT_CODES:
            raise NodeFailed(f"{self.target} had crashed with code {code} before it was killed; its output:\n{self.output(100)}")

    def end(self, sig, seconds):
        if self.process is None:
            return 0
        self.wait_for_log()
        process, self.process, self.frozen = self.process, None, False
        process.send_signal(sig)
        try:
            return process.wait(seconds)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise NodeFailed(f"{self.target} did not exit within {seconds} s after signal {sig}") from None

    def running(self):
        return self.process is not None and self.process.poll() is None

    def output(self, lines=30):
        if not self.log_file.exists():
            return ""
        text = self.log_file.read_text(errors="replace").splitlines()
        if self.target == "kafka":
            text = [line for line in text if re.search(r"\] (WARN|ERROR|FATAL) ", line)] or text
        return "\n".join(text[-lines:])

    def http(self, path):
        with urllib.request.urlopen(f"http://{self.host}:{self.port + 2}{path}", timeout=TIMEOUT) as response:
            return response.read().decode()

    def metric(self, name, **labels):
        """Returns the sum of the samples of a metric that have these labels; 0 if there are none."""
        samples = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", self.http("/metrics"), re.M)
        return sum(float(value) for found, value in samples if all(f'{k}="{v}"' in found for k, v in labels.items()))

    def peak_mib(self):
        """Returns the process's peak RSS in MiB."""
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) // 1024

    def freeze(self):
        """Suspends the process with SIGSTOP, and waits until all its threads have stopped."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.frozen = True

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)
        self.frozen = False

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.kill()
