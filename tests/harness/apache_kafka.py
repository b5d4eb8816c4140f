"""Installs Apache Kafka's jars with Maven, and builds the command lines of its server and tools.

The jars are in ~/.cache/apache-kafka (or APACHE_KAFKA_HOME), one directory for each version. Needs Java 25 and Maven.
Functions take the version as an argument; without it they use VERSION.
"""
import os
import pathlib
import subprocess

from tests.harness import maven

VERSION = os.environ.get("APACHE_KAFKA_VERSION", "4.4.0")
HOME = pathlib.Path(os.environ.get("APACHE_KAFKA_HOME", pathlib.Path.home() / ".cache" / "apache-kafka"))
CLUSTER_ID = "TW9sZGF1TW9sZGF1TW9sZA"

TOOLS = {
    "kafka-acls": "org.apache.kafka.tools.AclCommand",
    "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
    "kafka-client-metrics": "org.apache.kafka.tools.ClientMetricsCommand",
    "kafka-cluster": "org.apache.kafka.tools.ClusterTool",
    "kafka-configs": "kafka.admin.ConfigCommand",
    "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
    "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "kafka-console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
    "kafka-consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "kafka-consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance",
    "kafka-delegation-tokens": "org.apache.kafka.tools.DelegationTokenCommand",
    "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
    "kafka-dump-log": "org.apache.kafka.tools.DumpLogSegments",
    "kafka-e2e-latency": "org.apache.kafka.tools.EndToEndLatency",
    "kafka-features": "org.apache.kafka.tools.FeatureCommand",
    "kafka-get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
    "kafka-leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
    "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "kafka-metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
    "kafka-metadata-shell": "org.apache.kafka.shell.MetadataShell",
    "kafka-producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-replica-verification": "org.apache.kafka.tools.ReplicaVerificationTool",
    "kafka-share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
    "kafka-storage": "kafka.tools.StorageTool",
    "kafka-streams-groups": "org.apache.kafka.tools.streams.StreamsGroupCommand",
    "kafka-topics": "org.apache.kafka.tools.TopicCommand",
    "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
    "kafka-verifiable-consumer": "org.apache.kafka.tools.VerifiableConsumer",
    "kafka-verifiable-producer": "org.apache.kafka.tools.VerifiableProducer",
}

LOG4J = """<Configuration>
<Appenders><Console name="err" target="SYSTEM_ERR"><PatternLayout pattern="[%d] %p %m (%c)%n"/></Console></Appenders>
<Loggers><Root level="LEVEL"><AppenderRef ref="err"/></Root></Loggers>
</Configuration>
"""
# The JVM options of kafka-server-start.sh, for benchmarks.
SHIPPED_JVM = ("-Xmx1g", "-Xms1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true")
# Options for tests: the JVM starts fast and needs little memory, but runs slower.
SMALL_JVM = ("-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto")


def jars(version=VERSION):
    """Returns the jar directory, which install() populates."""
    return HOME / version / "lib"


def tool_class(name, version=VERSION):
    """Returns the main class of a Kafka tool. Any other name is treated as a class name."""
    if name == "kafka-configs" and tuple(map(int, version.split(".")[:2])) >= (4, 4):
        return "org.apache.kafka.tools.ConfigCommand"
    return TOOLS.get(name, name)


def install(version=VERSION):
    """Downloads the jars with Maven, unless they are installed."""
    kafka = [f"org.apache.kafka:{name}:{version}" for name in ("kafka_2.13", "kafka-tools", "kafka-shell")]
    maven.download(HOME / version, *kafka, maven.LOG4J)


def java(main, *args, jvm=SMALL_JVM, level="WARN", classpath=(), version=VERSION):
    """Returns the command line that runs class `main` with Kafka's jars. Installs the jars if necessary."""
    install(version)
    return java_command(main, *args, jvm=jvm, level=level, classpath=[*classpath, jars(version) / "*"])


def java_command(main, *args, classpath, jvm=SMALL_JVM, level="WARN"):
    """Returns the command line that runs class `main`, logging to stderr at `level` and above."""
    HOME.mkdir(parents=True, exist_ok=True)
    config = HOME / f"log4j2-{level}.xml"
    if not config.exists() or config.read_text() != LOG4J.replace("LEVEL", level):
        partial = config.with_suffix(f".{os.getpid()}")  # replace atomically: other processes may be reading the config
        partial.write_text(LOG4J.replace("LEVEL", level))
        partial.replace(config)
    path = ":".join(map(str, classpath))
    return ["java", *jvm, f"-Dlog4j2.configurationFile={config}", "-cp", path, main, *map(str, args)]


def format_directory(properties_file, *more, version=VERSION):
    """Formats the log directories of a standalone combined-mode node."""
    result = subprocess.run(java(TOOLS["kafka-storage"], "format", "--standalone", "-t", CLUSTER_ID, "-c", properties_file, *more,
                                 version=version), capture_output=True, text=True)
    if result.returncode:
        raise RuntimeError(f"kafka-storage format failed:\n{result.stdout}{result.stderr}")
