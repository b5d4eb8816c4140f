"""Worker: a Kafka Connect worker in distributed mode."""
import json
import urllib.error
import urllib.request

from tests.harness import maven
from tests.harness.application import INSTALLED, JavaApplication
from tests.harness.checks import TIMEOUT

VERSION = "4.4.0"
# Maven Central has no 4.4.0 file connector. The 4.3.1 connector uses a class that Connect 4.4 lacks, so its plugin
# directory must also contain kafka-clients 4.3.1.
FILES = "org.apache.kafka:connect-file:4.3.1"
PROPERTIES = {
    "group.id": "workers",
    "config.storage.topic": "connect-configs", "config.storage.replication.factor": 1,
    "offset.storage.topic": "connect-offsets", "offset.storage.replication.factor": 1, "offset.storage.partitions": 1,
    "status.storage.topic": "connect-status", "status.storage.replication.factor": 1, "status.storage.partitions": 1,
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
}


class Worker(JavaApplication):
    def __init__(self, directory, node, port, connector, properties=None):
        """`connector` is the artifact with the connector classes; `port` is the worker's REST port."""
        super().__init__(directory, "org.apache.kafka.connect.cli.ConnectDistributed",
                         f"org.apache.kafka:connect-runtime:{VERSION}")
        self.port, self.properties_file = port, self.directory / "worker.properties"
        plugins = INSTALLED / "-".join(connector.split(":")[1:])
        maven.download(plugins, connector)
        properties = {"bootstrap.servers": node.bootstrap, "listeners": f"http://127.0.0.1:{port}",
                      "plugin.path": plugins, **PROPERTIES, **(properties or {})}
        self.properties_file.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))

    def start(self):
        super().start(self.properties_file)

    def run(self, name, configuration):
        """Creates a connector, retrying until the worker has started."""
        self.expect(lambda: self.call_rest(f"/connectors/{name}/config", configuration), f"Connect has connector {name}")

    def call_rest(self, path, body=None):
        """Returns the worker's response, or None if it is unreachable or returns an error."""
        data = body and json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", data, method="PUT" if body else "GET",
                                         headers={"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return json.load(response)
        except (OSError, urllib.error.HTTPError):
            return None
