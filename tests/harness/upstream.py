"""Runs Apache Kafka's own integration tests against Moldau. See tests/programs/upstream/README.md."""
import fcntl
import hashlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from tests.harness import apache_kafka, maven
from tests.harness.network import loopback_only
from tests.harness.node import PROGRAMS, ROOT, moldau_binary

VERSION = "4.4.0"  # the release that the test manifest describes
SUITES = ("kafka_2.13", "kafka-server", "kafka-tools")
ARTIFACTS = (
    *(f"org.apache.kafka:{name}:{VERSION}" for name in (*SUITES, "kafka-streams", "kafka-test-common-runtime")),
    *(f"org.apache.kafka:{name}:{VERSION}:test" for name in SUITES),
    *(f"org.apache.kafka:kafka-{name}:{VERSION}:test-fixtures"
      for name in ("clients", "server", "server-common", "metadata", "raft", "storage", "storage-api", "group-coordinator", "streams")),
    "org.junit.jupiter:junit-jupiter:5.14.4", "org.junit.platform:junit-platform-launcher:1.14.4",
    "org.mockito:mockito-junit-jupiter:5.20.0", "org.bouncycastle:bcpkix-jdk18on:1.84", "org.bitbucket.b_c:jose4j:0.9.6",
    "no.nav.security:mock-oauth2-server:2.2.1", "org.javassist:javassist:3.30.2-GA", maven.LOG4J,
    # The tests' Kerberos KDC
    "org.apache.directory.api:api-all:1.0.2", "org.apache.mina:mina-core:2.0.22",
    *(f"org.apache.directory.server:apacheds-{name}:2.0.0-M24"
      for name in ("core-api", "interceptor-kerberos", "protocol-shared", "protocol-kerberos", "protocol-ldap",
                   "ldif-partition", "mavibot-partition", "jdbm-partition")),
)
# Transitive dependencies that duplicate the artifacts above
EXCLUDED = ("*:api-ldap-schema-data", "org.bouncycastle:bcprov-jdk15on", "xml-apis:xml-apis", "ch.qos.logback:*")


def digest(*texts):
    return hashlib.sha256("".join(texts).encode()).hexdigest()[:12]


JARS = apache_kafka.HOME / f"tests-{digest(*ARTIFACTS, *EXCLUDED)}" / "lib"


def install():
    """Downloads the jars and compiles the agent if necessary. Returns the agent's jar."""
    sources = sorted((PROGRAMS / "upstream").glob("*.java"))
    agent = ROOT / "build" / "upstream" / f"{digest(str(JARS), *(source.read_text() for source in sources))}.jar"
    agent.parent.mkdir(parents=True, exist_ok=True)
    with open(agent.parent / "lock", "w") as lock, tempfile.TemporaryDirectory(dir=agent.parent) as directory:
        fcntl.flock(lock, fcntl.LOCK_EX)
        maven.download(JARS.parent, *ARTIFACTS, excluded=EXCLUDED)
        if not agent.exists():
            subprocess.run(["javac", "-proc:none", "-d", directory, "-cp", JARS / "*", *sources], check=True)
            for name, text in (("MANIFEST.MF", "Premain-Class: moldau.Agent\n"),
                               ("services/org.junit.jupiter.api.extension.Extension", "moldau.Runner$Listing\n")):
                pathlib.Path(directory, "META-INF", name).parent.mkdir(exist_ok=True)
                pathlib.Path(directory, "META-INF", name).write_text(text)
            os.rename(shutil.make_archive(directory, "zip", directory), agent)
    return agent


class Runner:
    """A JVM that runs tests sequentially. It has a loopback-only network, because some tests connect to external
    addresses.
    """

    def __init__(self):
        self.agent, self.process = install(), None

    def start(self):
        self.scratch = tempfile.mkdtemp(prefix="moldau-upstream-")  # the nodes' data
        jvm = ("-Xmx2g", "-Xmn200m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=200m", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
               f"-javaagent:{self.agent}",
               f"-Djava.io.tmpdir={self.scratch}", f"-Dmoldau.program={moldau_binary().resolve()}",
               *(f"-Dkeystore.pkcs12.{name}IterationCount=1" for name in ("certPbe", "keyPbe", "mac")),  # speeds up keystore creation
               "--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.security.jgss/sun.security.krb5=ALL-UNNAMED")
        command = apache_kafka.java_command("moldau.Runner", classpath=sorted(JARS.iterdir()), jvm=jvm)
        with loopback_only():
            self.process = subprocess.Popen(command, cwd=self.scratch, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                            process_group=0)

    def send(self, *args):
        if self.process is None:
            self.start()
        print(*args, sep="\t", file=self.process.stdin, flush=True)

    def tests(self, directory):
        """Returns the names of all tests that start a cluster."""
        self.send("list", directory, *(JARS / f"{name}-{VERSION}-test.jar" for name in SUITES))
        return list(iter(lambda: self.process.stdout.readline().strip(), ""))

    def run(self, name, directory):
        """Returns the outcome (passed, failed, skipped, internals or crashed) and its detail. The logs are in `directory`."""
        response = []
        try:
            self.send("run", directory, name)
            response = self.process.stdout.readline().rstrip("\n").split("\t")
        finally:
            if len(response) != 2:
                self.close()
        return tuple(response[:2]) if len(response) > 1 else ("crashed", "the JVM exited")

    def close(self):
        """Kills the JVM and its nodes."""
        if self.process is not None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.communicate()
            self.process = None
            shutil.rmtree(self.scratch, ignore_errors=True)
