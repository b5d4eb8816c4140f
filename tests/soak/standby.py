"""Standby: a secured node at another site that mirrors the cluster, as in docs/disaster-recovery.md."""
import json

from tests.harness.node import Node
from tests.soak.cluster import PASSWORD

CLUSTER_ID = "U3RhbmRieVN0YW5kYnlTdA"
EXCLUDED = ".*[.]scheduled|passing"  # an event deletes the topic `passing`, which would rightly leave its copy FAILED
RIGHTS = ("read describe-configs --topic '*'", "describe --group '*'", "describe --cluster")  # those in docs/mirroring.md


class Standby(Node):
    def __init__(self, site):
        self.site, self.number = site, site.spare.number + 1
        self.host = f"host{self.number}"
        listeners = f"CLIENT://{self.host}:9092,CONTROLLER://127.0.0.1:9093,BROKER://127.0.0.1:9094"
        super().__init__("moldau", site.directory / "standby", 9092, program=site.program, shards=2, properties={
            "listeners": listeners, "advertised.listeners": listeners, "inter.broker.listener.name": "BROKER",
            "listener.security.protocol.map": "CLIENT:SASL_SSL,CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT",
            "controller.quorum.bootstrap.servers": "127.0.0.1:9093", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "ssl.keystore.location": site.authority.issue(self.host, days=365).both, "moldau.http.listener": f"{self.host}:9644",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin;User:ANONYMOUS", "auto.create.topics.enable": "false"})

    def __repr__(self):
        return "the standby"

    @property
    def bootstrap(self):
        return f"{self.host}:{self.port}"

    def command(self):
        return [*self.site.network.inside(self.number), *super().command()]

    def is_responsive(self):
        return self.running() and self.site.attempt("moldau --timeout 1s topic list", MOLDAU_BOOTSTRAP_SERVER=self.bootstrap).returncode == 0

    def run(self, command):
        return self.site.run(command, MOLDAU_BOOTSTRAP_SERVER=self.bootstrap)

    def set_up(self):
        self.command()
        self.run(f"moldau storage format -c {self.properties_file} -t {CLUSTER_ID} --standalone --add-scram SCRAM-SHA-512=[name=admin,password={PASSWORD}]")
        self.start()
        self.site.run(" && ".join(["moldau user add mirror <<<$PASSWORD", *(f"moldau acl add mirror {right}" for right in RIGHTS)]))
        login = self.site.write_client_file("mirror", self.site.security("mirror").for_java())
        self.run(f"moldau mirror create from-site --from {self.site.bootstrap} --source-config {login} --exclude-topic '{EXCLUDED}'")

    def problem(self):
        """Describes the mirror, unless it copies every partition."""
        done = self.site.attempt("moldau --json mirror describe from-site", MOLDAU_BOOTSTRAP_SERVER=self.bootstrap)
        mirror = json.loads(done.stdout or "{}")
        if mirror.get("state") == "MIRRORING" and not mirror.get("sync_error") and not mirror.get("notes"):
            return ""
        return self.site.attempt("moldau mirror describe from-site", MOLDAU_BOOTSTRAP_SERVER=self.bootstrap).stdout or done.stderr
