"""Apicurio Registry, which keeps its schemas in memory here and also serves Confluent's API.

`tests/install schemas` runs this module to download the registry and its serializers.
"""
import contextlib
import fcntl
import json
import pathlib
import subprocess
import urllib.parse
import urllib.request

from tests.harness import apache_kafka, maven, ports
from tests.harness.application import Application
from tests.harness.checks import TIMEOUT
from tests.harness.clients import BUILT

VERSION, SERIALIZERS_VERSION = "3.3.3", "3.1.7"
INSTALLED = BUILT / "schemas"
# Most of the CPU time goes into loading classes that run only once.
JVM = (*apache_kafka.SMALL_JVM, "-Xms256m", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote")
CONFIG_OPTION = f"-Dsmallrye.config.locations={pathlib.Path(__file__).absolute().with_name('apicurio.properties').as_uri()}"


def install():
    maven.copy(INSTALLED, f"io.apicurio:apicurio-registry-app:{VERSION}:tar.gz:all")
    archive, = INSTALLED.glob("*.tar.gz")
    (INSTALLED / "registry").mkdir()
    subprocess.run(["tar", "-xzf", archive, "-C", INSTALLED / "registry"], check=True)
    archive.unlink()
    serializers = [f"io.apicurio:apicurio-registry-{name}-serde-kafka:{SERIALIZERS_VERSION}" for name in ("avro", "protobuf", "jsonschema")]
    connect = [f"org.apache.kafka:{name}:{apache_kafka.VERSION}" for name in ("kafka-clients", "connect-api", "connect-json")]
    kotlin = "org.jetbrains.kotlin:kotlin-stdlib:2.2.21"  # Maven would choose one that is too old for the Protobuf deserializer
    maven.download(INSTALLED, *serializers, *connect, kotlin)


class Registry:
    """A client of Confluent's API at `url`."""

    def __init__(self, url):
        self.url = url

    def call(self, path, body=None):
        request = urllib.request.Request(self.url + path, body and json.dumps(body).encode(),
                                         {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            return json.load(response)

    def register(self, subject, text, schema_type="AVRO", references=()):
        """Returns the id. `references` are subjects, whose first version is referenced under the same name."""
        listed = [{"name": name, "subject": name, "version": 1} for name in references]
        return self.call(f"/subjects/{urllib.parse.quote(subject, safe='')}/versions",
                         {"schema": text, "schemaType": schema_type, "references": listed})["id"]

    def latest_id(self, subject):
        return self.call(f"/subjects/{subject}/versions/latest")["id"]

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.call("/subjects") is not None


@contextlib.contextmanager
def running_registry(directory):
    """Yields the Registry of a new, empty server."""
    command = ["java", *JVM, CONFIG_OPTION, "-jar", INSTALLED / "registry" / "quarkus-run.jar"]
    with ports.reserved_block() as port:
        environment = {"QUARKUS_HTTP_HOST": "127.0.0.1", "QUARKUS_HTTP_PORT": str(port),
                       "QUARKUS_MANAGEMENT_HOST": "127.0.0.1", "QUARKUS_MANAGEMENT_PORT": str(port + 1)}
        with Application(directory, "Apicurio", command, environment) as server:
            registry = Registry(f"http://127.0.0.1:{port}/apis/ccompat/v7")
            server.start()
            (server.directory / "pid").write_text(str(server.process.pid))
            server.expect(registry.is_ready, "the registry responds", 2 * TIMEOUT)
            yield registry


class SharedRegistry(contextlib.ExitStack):
    """One registry for all processes that pass the same directory. The first process that needs it starts it, and stops
    it on exit. They take turns, because the registry rejects one of two concurrent registrations of the same import.
    """

    def __init__(self, directory):
        super().__init__()
        self.directory, self.url_file = directory, directory / "registry.url"

    @contextlib.contextmanager
    def locked(self):
        with open(self.directory / "registry.lock", "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield

    @contextlib.contextmanager
    def use(self):
        with self.locked():
            if not self.url_file.exists():
                self.url_file.write_text(self.enter_context(running_registry(self.directory / "registry")).url)
                self.callback(self.withdraw)
            yield Registry(self.url_file.read_text())

    def diagnose(self):
        """Returns the end of the registry's log, and the innermost frames of each thread that is handling a request."""
        log, pid = ((self.directory / "registry" / name).read_text(errors="replace") for name in ("output.log", "pid"))
        stacks = subprocess.run(["jstack", pid], stdout=subprocess.PIPE, text=True, timeout=TIMEOUT).stdout.split("\n\n")
        return "\n".join([*log.splitlines()[-5:], *(line for stack in stacks if "io.undertow" in stack for line in stack.splitlines()[:25])])

    def withdraw(self):
        with self.locked():
            self.url_file.unlink()


if __name__ == "__main__":
    install()
