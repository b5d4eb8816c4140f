"""Schema registries that keep their schemas in a topic."""
import json
import urllib.error
import urllib.request

from tests.clients.ecosystem.catalog import not_tried, program
from tests.clients.ecosystem.install import once, run
from tests.harness import maven
from tests.harness.apache_kafka import SMALL_JVM
from tests.harness.application import Application
from tests.harness.checks import TIMEOUT, equal
from tests.harness.schema_registry import CONFIG_OPTION


class Registry(Application):
    """A registry with the Confluent Schema Registry REST API."""

    def __init__(self, directory, name, command, address, environment):
        super().__init__(directory, name, command, environment)
        self.address = address

    def call(self, method, path, body=None):
        """Returns the status and the response body, or (0, None) if the registry is not listening."""
        request = urllib.request.Request(self.address + path, body and json.dumps(body).encode(), method=method,
                                         headers={"Content-Type": "application/vnd.schemaregistry.v1+json"})
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, None

    def wait(self):
        self.expect(lambda: self.call("GET", "/subjects")[0] == 200, "the registry responds")


def schema(**types):
    fields = [{"name": name, "type": kind} for name, kind in types.items()]
    return {"schema": json.dumps({"type": "record", "name": "Fruit", "fields": fields})}


def check_schema_persistence(registry):
    """Registers a schema, kills the registry, whose only storage is the topic, and fetches the schema after a
    restart.
    """
    registry.start()
    registry.wait()
    equal(registry.call("PUT", "/config/fruit-value", {"compatibility": "BACKWARD"})[0], 200, "the compatibility")
    status, first = registry.call("POST", "/subjects/fruit-value/versions", schema(name="string"))
    equal(status, 200, "registering a schema")
    registry.kill()
    registry.start()
    registry.wait()
    _, stored = registry.call("GET", f"/schemas/ids/{first['id']}")
    equal(json.loads(stored["schema"]), json.loads(schema(name="string")["schema"]), "the schema by its id")
    incompatible = schema(name="string", pieces="int")  # without a default, old records could not be read
    equal(registry.call("POST", "/subjects/fruit-value/versions", incompatible)[0], 409, "an incompatible schema")
    equal(registry.call("GET", "/subjects/fruit-value/versions"), (200, [1]), "the versions")


APICURIO = "3.3.3"


@program("Apicurio Registry", APICURIO, "tool", "stores schemas in a topic and recovers them after a crash")
def test_apicurio(world):
    def install(directory):
        maven.copy(directory, f"io.apicurio:apicurio-registry-app:{APICURIO}:tar.gz:all")
        archive, = directory.glob("*.tar.gz")
        run(["tar", "-xzf", archive], directory)
        archive.unlink()

    install_directory = once(f"apicurio-{APICURIO}", install)
    with world.start_node() as node:
        port = world.port + 10
        environment = {"APICURIO_STORAGE_KIND": "kafkasql", "APICURIO_KAFKASQL_BOOTSTRAP_SERVERS": node.bootstrap,
                       "QUARKUS_HTTP_HOST": "127.0.0.1", "QUARKUS_HTTP_PORT": str(port),
                       "QUARKUS_MANAGEMENT_HOST": "127.0.0.1", "QUARKUS_MANAGEMENT_PORT": str(port + 1)}
        command = ["java", *SMALL_JVM, CONFIG_OPTION, "-jar", install_directory / "quarkus-run.jar"]
        with Registry(world.directory / "apicurio", "Apicurio", command, f"http://127.0.0.1:{port}/apis/ccompat/v7",
                      environment) as registry:
            check_schema_persistence(registry)


not_tried("Karapace", "comes only as a container image or from GitHub, which the tests do not use")
not_tried("Confluent Schema Registry", "comes from the vendor's package repository, which the tests do not use")
