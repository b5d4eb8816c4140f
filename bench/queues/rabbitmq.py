"""A private RabbitMQ instance from the Debian package, with its own directory and ports. The system service is
unused.
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess

from tests.harness import maven
from tests.harness.checks import eventually
from queues import programs

SCRIPTS = pathlib.Path("/usr/lib/rabbitmq/bin")
PERF_TEST = "com.rabbitmq:perf-test:2.22.1"  # RabbitMQ's official load generator
PERF_TEST_DIRECTORY = programs.ROOT / "build" / "programs" / "rabbitmq-perf-test"
# A message that expires in the queue "waiting" goes to the queue "due".
EXCHANGE = "bench"
WAITING_ARGUMENTS = {"x-dead-letter-exchange": EXCHANGE, "x-dead-letter-routing-key": "due"}
KINDS = {"rabbitmq-classic": {"x-queue-type": "classic", "x-queue-version": 2}, "rabbitmq-quorum": {"x-queue-type": "quorum"}}


def install():
    """Installs RabbitMQ and disables its service, which Debian starts on installation and at boot."""
    is_new = not SCRIPTS.exists()
    subprocess.run([programs.ROOT / "dev", "install", "rabbitmq"], check=True)
    if is_new:
        sudo = [] if os.geteuid() == 0 else ["sudo"]
        for command in (["update-rc.d", "rabbitmq-server", "disable"], ["service", "rabbitmq-server", "stop"]):
            subprocess.run([*sudo, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    maven.download(PERF_TEST_DIRECTORY, PERF_TEST)


def definitions(kind):
    queues = {"waiting": {**KINDS[kind], **WAITING_ARGUMENTS}, "due": KINDS[kind]}
    return {
        "users": [{"name": "guest", "password": "guest", "tags": "administrator"}],
        "vhosts": [{"name": "/"}],
        "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
        "exchanges": [{"name": EXCHANGE, "vhost": "/", "type": "direct", "durable": True, "auto_delete": False, "internal": False, "arguments": {}}],
        "queues": [{"name": name, "vhost": "/", "durable": True, "auto_delete": False, "arguments": arguments} for name, arguments in queues.items()],
        "bindings": [{"source": EXCHANGE, "vhost": "/", "destination": name, "destination_type": "queue", "routing_key": name, "arguments": {}}
                     for name in queues],
    }


class RabbitMq:
    def __init__(self, kind, directory, port):
        self.directory, self.port = directory / kind, port
        self.directory.mkdir()
        (self.directory / "definitions.json").write_text(json.dumps(definitions(kind)))
        (self.directory / "rabbitmq.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{port}\nload_definitions = {self.directory}/definitions.json\n")
        environment = {
            **os.environ, "HOME": str(self.directory), "ERL_EPMD_PORT": str(port + 1), "ERL_EPMD_ADDRESS": "127.0.0.1",
            "RABBITMQ_DIST_PORT": str(port + 2), "RABBITMQ_NODENAME": "bench@localhost", "RABBITMQ_CONFIG_FILE": f"{self.directory}/rabbitmq.conf",
            "RABBITMQ_MNESIA_BASE": f"{self.directory}/data", "RABBITMQ_LOG_BASE": f"{self.directory}/log", "RABBITMQ_PID_FILE": f"{self.directory}/pid",
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{self.directory}/plugins", "RABBITMQ_GENERATED_CONFIG_DIR": f"{self.directory}/config",
            "RUNNING_UNDER_SYSTEMD": "1",  # makes the script exec the server
        }
        output = open(self.directory / "output.log", "ab")
        options = {"env": environment, "stdin": subprocess.DEVNULL, "stdout": output, "stderr": output, "start_new_session": True}
        self.epmd = subprocess.Popen(["epmd", "-port", str(port + 1)], **options)  # otherwise the server starts an epmd that never exits
        self.process = subprocess.Popen([SCRIPTS / "rabbitmq-server"], **options)
        try:
            eventually(self.is_ready, "RabbitMQ has started", 300)
        except BaseException:
            self.close()
            raise

    def is_ready(self):
        if self.process.poll() is not None:
            raise SystemExit(f"bench: RabbitMQ exited: {(self.directory / 'output.log').read_text()}")
        return "completed with" in (self.directory / "output.log").read_text()

    def load(self, *options):
        programs.run("java", "-cp", PERF_TEST_DIRECTORY / "lib" / "*", "com.rabbitmq.perf.PerfTest", "--uri", f"amqp://guest:guest@127.0.0.1:{self.port}",
                     "--predeclared", *options)

    def write(self, messages, delay_ms):
        """Publishes persistent 100-byte messages, with at most 1,000 unconfirmed."""
        self.load("--producers", 1, "--consumers", 0, "--exchange", EXCHANGE, "--routing-key", "waiting", "--pmessages", messages, "--size", 100,
                  "--flag", "persistent", "--confirm", 1000, "--message-properties", f"expiration={delay_ms}")
        return messages

    def read(self, messages):
        self.load("--producers", 0, "--consumers", 1, "--queue", "due", "--cmessages", messages, "--qos", 1000, "--multi-ack-every", 100)

    def close(self):
        for process in (self.process, self.epmd):
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        shutil.rmtree(self.directory)
