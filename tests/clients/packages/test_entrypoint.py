"""What the image's startup scripts make of variables and files, and its stand-ins for Kafka's tools."""
import re
import shlex
import subprocess

import pytest

from tests.clients.packages.commands import run
from tests.clients.packages.compose_project import Project
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import ROOT

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SASL = "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN"
JAAS = f"{SASL} KAFKA_OPTS=-Djava.security.auth.login.config=/tmp/file"
LOGIN = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
VOTERS = "KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093"
NODE = ("KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 "
        "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093")
MOUNTED = "/mnt/shared/config/server.properties"
AUTHORIZER = {"KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "KAFKA_SUPER_USERS": "User:ANONYMOUS"}

# Variables, a part of the message, and optionally a file's content and path.
REFUSALS = [
    ("KAFKA_NUM_PARTITIONS=1 KAFKA_CFG_NUM_PARTITIONS=2", "set num.partitions to different values"),
    ("KAFKA_NODE_ID=1 KAFKA_BROKER_ID=2", "set node.id to different values"),
    ("CLUSTER_ID=a KAFKA_KRAFT_CLUSTER_ID=b", "CLUSTER_ID and KAFKA_KRAFT_CLUSTER_ID have different values"),
    ("KAFKA_LISTENERS=SSL://:9092 KAFKA_TLS_CLIENT_AUTH=required KAFKA_SSL_CLIENT_AUTH=none", "ssl.client.auth to different"),
    ("KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=hunter2", "Give each user one password"),
    ("KAFKA_CLIENT_PASSWORDS=hunter2 KAFKA_CLIENT_PASSWORDS_FILE=/tmp/file", "have different values", "other"),
    (f"{VOTERS} KAFKA_ENABLE_KRAFT=no", "Remove KAFKA_ENABLE_KRAFT"),
    (f"{VOTERS} KAFKA_INITIAL_CONTROLLERS=1@a:9093:x", "KAFKA_INITIAL_CONTROLLERS contradicts"),
    (f"{VOTERS} KAFKA_ZOOKEEPER_METADATA_MIGRATION_ENABLE=true", "cannot migrate from ZooKeeper"),
    (f"{VOTERS} KAFKA_LISTENERS=SASL_PLAINTEXT://:9092 KAFKA_CLIENT_PASSWORDS=hunter2", "    CLUSTER_ID: "),
    (NODE.replace("VOTERS=1@localhost", "AUTO_JOIN_ENABLE=true KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=127.0.0.1"), "a quorum that grows"),
    ("KAFKA_BROKER_ID=2", "KAFKA_BROKER_ID suggests a cluster"),
    ("KAFKA_DEFAULT_REPLICATION_FACTOR=3", "suggests a cluster"),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093", "KAFKA_PROCESS_ROLES: broker,controller"),
    ("", "instead of ZooKeeper", "broker.id=1\nzookeeper.connect = zoo:2181", MOUNTED),
    ("", f"Mount your file at {MOUNTED}", "node.id=1", "/opt/kafka/config/server.properties"),
    ("", f"Mount it at {MOUNTED}", "node.id=1", "/etc/kafka/server.properties"),
    ("", f"Mount it at {MOUNTED}", "node.id=1", "/bitnami/kafka/config/kraft/server.properties"),
    ("", f"Mount it at {MOUNTED}", "node.id=1", "/opt/bitnami/kafka/config/kraft/server.properties"),
    ("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:9092", f"Mount it at {MOUNTED}", "node.id=1", "/etc/kafka/server.properties"),
    ("KAFKA_NODE_ID=2 KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_NODE_ID suggests a cluster"),
    ("KAFKA_NODE_ID=2 KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093", "MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"),
    ("KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9094", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 1@SERVICE_NAME:9094"),
    ("KAFKA_ADVERTISED_LISTENERS='PLAINTEXT://a:9092, CONTROLLER://a:9093'", "has a CONTROLLER listener"),
    ("", f"Mount it at {MOUNTED}", "listeners=SASL_PLAINTEXT://:9092", "/mnt/shared/config/kafka.properties"),
    (NODE, "its authorizer.class.name would have no effect", "authorizer.class.name=a", "/bitnami/kafka/config/kraft/server.properties"),
    ("", "is not read", "listeners=SASL_PLAINTEXT://:9092", "/opt/bitnami/kafka/conf/server.properties"),
    ("", "is not read", "listeners=SASL_PLAINTEXT://:9092", "/etc/kafka/secrets/server.properties"),
    (NODE, "its listeners would", "listeners = SSL://:9092", "/opt/bitnami/kafka/config/kraft/server.properties"),
    (NODE, "protocol.map would", "listener.security.protocol.map=SSL:SSL,PLAINTEXT:SSL", "/etc/kafka/broker.properties"),
    ("KAFKA_CFG_NODE_ID=0 KAFKA_CFG_PROCESS_ROLES=broker,controller", "KAFKA_CFG_NODE_ID suggests a cluster"),
    ("KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller CLUSTER_ID=q1Sh-9_ISia_zwGINzRvyQ", "KAFKA_NODE_ID suggests a cluster"),
    (f"{VOTERS},3@c:9193 KAFKA_CFG_NODE_ID=3 KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER",
     "    KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9193\n"),
    ("ALLOW_PLAINTEXT_LISTENER=no", "no listener uses TLS or SASL"),
    ("KAFKA_LISTENERS=SSL://:9092 KAFKA_LISTENER_NAME_TYPO_SSL_CLIENT_AUTH=required", "Use one of: SSL"),
    ("KAFKA_LISTENERS=SSL://:9092 KAFKA_TLS_TYPO_CLIENT_AUTH=required", "KAFKA_TLS_TYPO_CLIENT_AUTH requires"),
    ("KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", "the default listener has no security"),
    ("KAFKA_CLIENT_PASSWORDS=hunter2", "the default listener has no security"),
    ("KAFKA_SSL_KEYSTORE_FILENAME=a", "the default listener has no security"),
    ("KAFKA_OPTS=-Djava.security.auth.login.config=/tmp/file", "the default listener has no security"),
    ("KAFKA_AUTHORIZER_CLASS_NAM=a", "did you mean authorizer.class.name?"),
    ("KAFKA_AUTHORISER_CLASS_NAME=a", "did you mean authorizer.class.name?"),
    ("KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer", "Use StandardAuthorizer"),
    (f"{SASL} KAFKA_SSL_CLIENT_AUTHENTICATION=REQUIRED", "KAFKA_SSL_CLIENT_AUTH: required"),
    ("KAFKA_LDAP_USER_SEARCH_BASE=a", "LDAP"),
    ("KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.3", "KAFKA_SSL_ENABLED_PROTOCOLS"),
    ("KAFKA_LISTENERS=SSL://:9092 KAFKA_SSL_KEYSTORE_FILENAME=a", "cannot read /etc/kafka/secrets/a"),
    ("KAFKA_LISTENERS=SSL://:9092 KAFKA_SSL_KEYSTORE_CREDENTIALS=hunter2", "must name a file in /etc/kafka/secrets"),
    (f"{SASL} KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=file:/a KAFKA_OPTS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:/b",
     "allowed.urls=file:/b,file:/a"),
    (f"{JAAS}-missing", "cannot read /tmp/file-missing"),
    (JAAS, "has no section KafkaServer", f"KafkaClient {{ {PLAIN}; }};"),
    (JAAS, "/tmp/file:3: expected an option or a semicolon", f'KafkaServer {{\n{PLAIN} user_a="hunter2"\n}};'),
    (JAAS, "/tmp/file:1: expected a value", f'KafkaServer {{ {PLAIN} user_a="hunter2; }};'),
    (JAAS, "expected a login module", "KafkaServer {"),
    (JAAS, "cannot load Java classes", f"KafkaServer {{ {PLAIN}; com.example.Ldap required; }};"),
    (JAAS, "needs -DNAME=VALUE", f'KafkaServer {{ {PLAIN} user_a="${{hunter2}}"; }};'),
]
# Variables, a line of the generated file, and optionally a file's content and path.
TRANSLATIONS = [
    ("KAFKA_A__B___C_D=1", "a_b-c.d=1"),
    ("KAFKA_NUM_PARTITIONS=2 KAFKA_CFG_NUM_PARTITIONS=2", "num.partitions=2"),
    ("KAFKA_BROKER_RACK='${env:A} ${file:/a b:c} $(d) & *'", "broker.rack=${env:A} ${file:/a b:c} $(d) & *"),
    ("KAFKA_BROKER_RACK='a \\\n  b\nnode.id=5\n'", "broker.rack=a b\\nnode.id=5"),
    ("KAFKA_ADVERTISED_LISTENERS=A://[::1]:1,B://b:2", "listeners=A://0.0.0.0:1,B://0.0.0.0:2"),
    ("KAFKA_TLS_SERVICE_HOST=10.0.0.1 KAFKA_SSL_PORT=tcp://10.0.0.1:1", "listeners=PLAINTEXT://:9092"),
    (f"{SASL} KAFKA_SSL_PIN=1 KAFKA_SSL_KEY_PASSWORD='${{env:KAFKA_SSL_PIN}}'", "ssl.key.password=${env:KAFKA_SSL_PIN}"),
    ("KAFKA_LISTENERS='${env:A}' KAFKA_TLS_CLIENT_AUTH=required", "ssl.client.auth=required"),
    (f"{SASL} KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A_SSL:SSL KAFKA_LISTENER_NAME_A_SSL_SSL_CLIENT_AUTH=none",
     "listener.name.a_ssl.ssl.client.auth=none"),
    (f"{SASL} ALLOW_PLAINTEXT_LISTENER=no", "listeners=SASL_PLAINTEXT://:9092"),
    ("KAFKA_LISTENERS=SSL://:9092 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL,A-B:SSL KAFKA_TLS_SSL_CLIENT_AUTH=required "
     "KAFKA_LISTENER_NAME_A_B_SSL_CLIENT_AUTH=required", "listener.name.a-b.ssl.client.auth=required"),
    ("KAFKA_LISTENERS=SASL_SSL://:9092 KAFKA_TLS_CLIENT_AUTH=required",
     "moldau: warning: KAFKA_TLS_CLIENT_AUTH does not apply to SASL_SSL listeners. To require client certificates, set "
     "KAFKA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required."),
    ("", "broker.rack=a,b", "# c \\\r\n broker.rack : a,\\\r\n   b\r\n", MOUNTED),
    (f"{JAAS} KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=own", f"{LOGIN}=own", f"KafkaServer {{ {PLAIN}; }};"),
    (f"{JAAS}' -Dp=q'", f'{LOGIN}={PLAIN} a="q" b="${{env:B}}";', f'KafkaServer{{{PLAIN} a="${{p}}"\r\nb="${{env:B}}";}};'),
]


def start(world, **service):
    node = Project(world, {"services": {"kafka": service}}).nodes[0]
    node.start()
    node.wait_until_healthy()
    return node


@pytest.fixture
def attempt(world):
    """Runs a startup script in an idle container, and then prints the generated file if it has succeeded."""
    container = start(world, command="sleep infinity", healthcheck={"test": "true"})
    wrapper = """mkdir -p ${0%/*}; printf %s "$1" >$0
        trap 'rm -f $0 /opt/kafka/config/*' EXIT; env "${@:2}" && cat /opt/kafka/config/*"""

    def run_script(script, variables, content="", path="/tmp/file"):
        return container.execute("bash", "-c", wrapper, path, content, *shlex.split(variables), f"/etc/kafka/docker/{script}")

    return run_script


def test_refusals(attempt):
    for variables, message, *file in REFUSALS:
        result = attempt("run", variables, *file)
        check(result.returncode == 2 and message in result.stdout, f"{variables} {file}: {result.stdout}")
        check("hunter2" not in result.stdout, f"the message shows a password: {result.stdout}")


def test_server_options_are_refused(attempt):
    result = attempt("run", "sh -c '$0 --override num.partitions=3'")
    check(result.returncode == 2 and "KAFKA_NUM_PARTITIONS: 3" in result.stdout, result.stdout)


def test_translations(attempt):
    for variables, line, *file in TRANSLATIONS:
        output = attempt("configure", variables, *file).stdout
        check(line in output.splitlines(), f"{variables} {file}: {output}")


def test_tools(world):
    node = start(world, hostname="kafka")

    def tool(command):
        return node.shell(f"{command} --bootstrap-server PLAINTEXT://localhost:9092")

    create = "kafka-topics --create --topic a --partitions=2 --config retention.ms=5 --config cleanup.policy=compact,delete"
    equal(tool(create), "Created topic a.\n", "the output")
    equal(tool(f"{create} --if-not-exists"), "", "the output")
    tool("/opt/bitnami/kafka/bin/kafka-topics.sh --create --topic ab")
    tool("/bin/kafka-topics --alter --topic a --partitions 3")
    tool("kafka-configs.sh --alter --entity-type topics --entity-name a --add-config 'segment.ms=7,cleanup.policy=[delete,compact]'")
    for expected in ("PartitionCount: 3", "cleanup.policy=delete,compact", "retention.ms=5", "segment.ms=7"):
        eventually(lambda: expected in tool("kafka-topics --describe --topic a"), expected)
    equal(tool("/opt/kafka/bin/kafka-topics.sh --list"), "a\nab\n", "the topics")
    equal(tool("./opt/kafka/bin/kafka-topics.sh --list"), "a\nab\n", "the topics")
    for servers in (":9092", "kafka:9, kafka:9092"):
        equal(node.shell(f"kafka-topics --list --bootstrap-server '{servers}'"), "a\nab\n", servers)
    tool("kafka-topics --delete --topic 'a.+'")
    tool("kafka-topics --delete --topic none --if-exists")
    node.wait_until_healthy('[ "$(kafka-topics --list --bootstrap-server localhost:9092)" = a ]')
    check("--if-not-exists" in tool("kafka-topics --help"), "the help")
    cluster_id = re.search(r"for cluster (\S+)", node.output())[1]
    equal(tool("kafka-cluster cluster-id"), f"Cluster ID: {cluster_id}\n", "the output")
    check(re.search(r"LeaderId: +1\n", tool("kafka-metadata-quorum describe --status")), "the leader")
    check(tool("kafka-broker-api-versions").startswith("localhost:9092 (id: 1 rack: null"), "the broker")
    for command, message in {
            create: "already exists", "kafka-topics --describe --topic none": "does not exist",
            "kafka-topics --list --zookeeper a": "--bootstrap-server", "kafka-topics --list --other": "moldau topic --help",
            "cub kafka-ready 2 0": "expected 2 brokers, but found 1"}.items():
        result = node.execute(*command.split(), "--bootstrap-server", "localhost:9092")
        check(result.returncode == 1 and message in result.stdout, f"{command}: {result}")
    for probe in ("nc -z kafka {}", "timeout 100 sh -c 'nc -vz -w 100 localhost {}'", ": </dev/tcp/kafka/{}", "ub kafka-ready -b kafka:{} 1 0"):
        equal([node.execute("/bin/sh", "-c", probe.format(port)).returncode for port in (9092, 9)], [0, 1], probe)
    node.shell("[[ $(grep -c BEGIN /etc/ssl/certs/ca-certificates.crt) -gt 100 ]]")


def test_restart_explains_scram_passwords(world):
    node = start(world, volumes=["data:/var/lib/kafka/data"], environment={
        "KAFKA_LISTENERS": "PLAINTEXT://:9092,SASL_PLAINTEXT://:9094", "KAFKA_CLIENT_PASSWORDS": "hunter2"})
    check("moldau user add" not in node.output(), node.output())
    node.stop()
    node.start()
    node.wait_until_healthy()
    check("moldau user add" in node.output() and "hunter2" not in node.output(), node.output())


def test_own_command_without_a_file(world):
    """Both tools name the script that writes the file, and work after it."""
    commands = ["kafka-storage.sh format --standalone -t q1Sh-9_ISia_zwGINzRvyQ -c /opt/kafka/config/server.properties",
                "kafka-server-start.sh config/server.properties"]
    node = start(world, command=["sh", "-c", "; ".join(["cd /opt/kafka", *commands, "set -e", "/etc/kafka/docker/configure", *commands])])
    equal(node.output().count("first run /etc/kafka/docker/configure"), 2, node.output())


def test_empty_config_path_is_refused(attempt):
    result = attempt("run", """sh -c 'kafka-storage format --standalone -t q1Sh-9_ISia_zwGINzRvyQ --config ""'""")
    check(result.returncode == 2 and "--config is empty" in result.stdout, result.stdout)


@pytest.mark.parametrize("configure, file, launch", [
    ("/etc/confluent/docker/configure", "/etc/kafka/kafka.properties", "/etc/confluent/docker/launch"),
    ("/opt/bitnami/scripts/kafka/setup.sh", "$KAFKA_CONF_FILE", "/opt/bitnami/scripts/kafka/run.sh"),
], ids=["confluent", "bitnami"])
def test_edits_reach_the_node(world, configure, file, launch):
    """The unread file with harmless settings does not stop the start."""
    node = start(world, command=["sh", "-ec", f"""
        printf '%s\\n' security.protocol=SSL listener.security.protocol.map=SSL:SSL,SASL_SSL:SASL_SSL >/etc/kafka/other.properties
        {configure}
        sed -i '$a authorizer.class.name={AUTHORIZER["KAFKA_AUTHORIZER_CLASS_NAME"]}' {file}
        echo super.users=User:ANONYMOUS >>{file}
        exec {launch}"""])
    node.shell("moldau cluster config --broker 1 | grep StandardAuthorizer")


def test_init_script_cannot_edit_the_settings(world):
    node = Project(world, {
        "services": {"kafka": {"configs": [{"source": "edit", "target": "/docker-entrypoint-initdb.d/edit.sh"}]}},
        "configs": {"edit": {"content": "echo authorizer.class.name=a >>/opt/bitnami/kafka/config/server.properties"}}}).nodes[0]
    node.start()
    check(node.process.wait(TIMEOUT) == 2 and "edit.sh edits server.properties" in node.output(), node.output())


def test_stops_during_an_init_script(world):
    node = Project(world, {
        "services": {"kafka": {"configs": [{"source": "wait", "target": "/docker-entrypoint-initdb.d/wait.sh"}]}},
        "configs": {"wait": {"content": "echo waiting; sleep infinity"}}}).nodes[0]
    node.start()
    eventually(lambda: "waiting" in node.output(), "the script runs")
    run(*node.runc, "kill", node.id, "TERM")
    equal(node.process.wait(TIMEOUT), 143, "the exit code")


def test_a_file_mounted_anywhere_is_not_ignored(world):
    node = Project(world, {
        "services": {"kafka": {"configs": [{"source": "file", "target": "/run/server.properties"}]}},
        "configs": {"file": {"content": "listeners=SASL_PLAINTEXT://:9092"}}}).nodes[0]
    node.start()
    check(node.process.wait(TIMEOUT) == 2 and "/run/server.properties is not read" in node.output(), node.output())


def test_does_not_start_empty_beside_its_data(world):
    node = start(world, volumes=["data:/var/lib/kafka/data"])
    node.shell("moldau topic create orders")
    node.stop()
    node.environment["KAFKA_LOG_DIR"] = "/tmp/logs"
    node.start()
    equal(node.process.wait(TIMEOUT), 2, "the exit code")
    node.environment |= dict(re.findall(r"^    (\w+): (.*)", node.output(), re.M))
    node.start()
    node.wait_until_healthy("moldau topic list | grep orders")


def test_a_name_for_several_controllers_starts_no_quorum(world):
    variables = dict(entry.split("=") for entry in NODE.replace("VOTERS=1@localhost", "BOOTSTRAP_SERVERS=controllers").split())
    project = Project(world, {"services": {
        f"kafka-{n}": {"hostname": "controllers",
                       "environment": variables | {"KAFKA_NODE_ID": n, "CLUSTER_ID": "q1Sh-9_ISia_zwGINzRvyQ"}} for n in "12"}})
    for node in project.nodes:
        node.start()
        eventually(lambda: re.search("waits to join|: ready", node.output()), "the node decides")
        check("waits to join an existing quorum" in node.output(), node.output())


def test_own_file_is_checked(attempt):
    for content, options, message in [
            ("zookeeper.connect=zoo:2181\nbroker.id=2", "", "    controller.quorum.voters=2@SERVICE_NAME:9093\n"),
            ("controller.listener.names=CONTROLLER", "", "controller.listener.names suggests a cluster"),
            ("", "--override node.id=2", "--override node.id=2 suggests a cluster"),
            ("sasl.enabled.mechanisms=PLAIN", "", "    advertised.listeners=SASL_SSL://"),
            ("listeners=SSL://:9092\nlistener.name.typo.ssl.client.auth=required", "", "unknown listener"),
            ("authorizer.class.nam=a", "", "unknown security setting")]:
        result = attempt("run", f"sh -c 'kafka-server-start /tmp/file {options}'", f"process.roles=broker,controller\n{content}")
        check(result.returncode == 1 and message in result.stdout, f"{content} {options}: {result.stdout}")


def test_advice_for_a_read_only_root(world):
    node = Project(world, {"services": {"kafka": {"read_only": True, "volumes": ["data:/var/lib/kafka/data"]}}}).nodes[0]
    node.start()
    equal(node.process.wait(TIMEOUT), 2, "the exit code")
    node.definition["tmpfs"] = re.findall(r"^    tmpfs: (.*)", node.output(), re.M)
    node.start()
    node.wait_until_healthy()


def test_warns_about_data_outside_volumes(world):
    node = start(world, volumes=["data:/var/lib/kafka"], environment={"KAFKA_LOG_DIRS": "/var/lib/kafka/data,/tmp/logs"})
    equal(re.findall(r"(\S+) is not on a volume", node.output()), ["/tmp/logs"], "the directories in the warnings")


def test_health_check_asks_its_own_node(world):
    """The containers share a network and the default HTTP port, which the first one gets. The last one never has a quorum."""
    shared = {"http_proxy": "http://127.0.0.1:9"}
    project = Project(world, {"services": {name: {"environment": shared | variables} for name, variables in {
        "first": {},
        "second": {"KAFKA_LISTENERS": "PLAINTEXT://localhost:9192"},
        "waiting": {"KAFKA_LISTENERS": "PLAINTEXT://:9292,CONTROLLER://:9293", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
                    "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_NODE_ID": "1", "CLUSTER_ID": "q1Sh-9_ISia_zwGINzRvyQ",
                    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9293,2@localhost:9"}}.items()}})
    for node in project.nodes:
        node.host = 1
        node.start()
        node.wait_until_healthy("nc -z localhost 9293" if node.name == "waiting" else None)
    first, _, waiting = (node.execute(*project.image["Healthcheck"]["Test"][1:]) for node in project.nodes)
    equal(first.stdout.strip(), "ready", "the response")
    equal(waiting.returncode, 1, "the exit code without a quorum")


def test_windows_line_endings(world):
    variables = dict(entry.split("=") for entry in f"{NODE} CLUSTER_ID=q1Sh-9_ISia_zwGINzRvyQ".split())
    node = start(world, environment={name: f"{value}\r" for name, value in variables.items()})
    check("cluster q1Sh-9_ISia_zwGINzRvyQ, node 1: ready" in node.output(), node.output())


def test_health_check_resolves_placeholders(world):
    node = start(world, environment={
        "KAFKA_CONFIG_PROVIDERS": "env", "KAFKA_CONFIG_PROVIDERS_ENV_CLASS": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        "KAFKA_LISTENERS": "${env:ENDPOINT}", "ENDPOINT": "PLAINTEXT://:9092", "KAFKA_MOLDAU_HTTP_LISTENER": "0.0.0.0:${env:PORT}", "PORT": "9645"})
    equal(node.shell("/etc/kafka/docker/health").strip(), "ready", "the response")


def test_tools_print_errors_as_text(world):
    node = start(world, environment={"KAFKA_LISTENERS": "PLAINTEXT://:9092,SASL_PLAINTEXT://:9094", "KAFKA_CLIENT_PASSWORDS": "a"})
    for command in ("kafka-topics --list", "kafka-consumer-groups --list", "kafka-cluster cluster-id"):
        result = node.execute(*command.split(), "--bootstrap-server", "localhost:9094")
        check(result.returncode == 1 and result.stdout.startswith("moldau: ") and "--command-config" in result.stdout, result)


def test_consumer_waits_for_its_topic(world):
    consume = "kafka-console-consumer --bootstrap-server :9092 --topic late"
    output = start(world).shell(f"""{consume} --timeout-ms 1 2>/dev/null
        {consume} --max-messages 1 2>/tmp/log &
        until grep -qs waiting /tmp/log; do sleep 0.1; done
        echo hello | moldau produce late &>/dev/null
        wait $!""")
    equal(output, "hello\n", "the records")


def test_builder_takes_a_relative_name(tmp_path):
    command = [ROOT / "packaging" / "image", "moldau", "out"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    check(result.returncode == 1 and "is not an executable file" in result.stderr, result.stderr)
    (tmp_path / "moldau").symlink_to("/usr/bin/curl")  # prints a version too, and is quicker to compress
    run(*command, cwd=tmp_path)
    equal(len(list(tmp_path.glob("out/moldau-*-image.tar"))), 1, "the number of images")


def test_acls_and_configs_are_listed(world):
    node = start(world, environment=AUTHORIZER)
    node.shell("""moldau topic create a --set retention.ms=5; moldau quota set --user alice producer_byte_rate=1000
        echo secret | moldau user add alice --mechanism SCRAM-SHA-512
        moldau cluster config --set min.insync.replicas=1; moldau cluster config --broker 1 --set log.retention.ms=7
        moldau acl add alice describe-configs --topic a --prefix""")
    node.wait_until_healthy("moldau acl list | grep alice")
    acl = ("Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=a, patternType=PREFIXED)`:\n"
           "\t(principal=User:alice, host=*, operation=DESCRIBE_CONFIGS, permissionType=ALLOW)\n\n")
    acls, configs = "kafka-acls --bootstrap-server :9092 --list", "kafka-configs --bootstrap-server :9092 --describe"
    for command, expected in {
            acls: acl,
            f"{acls} --topic a": "",
            f"{acls} --topic a --topic ab --cluster --resource-pattern-type prefixed": acl,
            f"{acls} --topic ab --resource-pattern-type MATCH": acl,
            f"{acls} --principal User:bob": "ACLs for principal `User:bob`\n",
            f"{configs} --entity-type topics": "Dynamic configs for topic a are:\n  retention.ms=5\n",
            f"{configs} --topic a --all | grep cleanup.policy": "  cleanup.policy=delete\n",
            f"{configs} --entity-type brokers": "Dynamic configs for broker 1 are:\n  log.retention.ms=7\n",
            f"{configs} --broker-defaults": "Default configs for brokers in the cluster are:\n  min.insync.replicas=1\n",
            f"{configs} --entity-type users --entity-name bob": "",
            f"{configs} --user alice": "Quota configs for user-principal 'alice' are producer_byte_rate=1000\n"
                                       "SCRAM credential configs for user-principal 'alice' are SCRAM-SHA-512\n"}.items():
        equal(node.shell(command), expected, command)
    for options, message in {"--topic none": "topic none: there is no such topic", "--entity-type ips": "does not support"}.items():
        result = node.execute(*f"{configs} {options}".split())
        check(result.returncode == 1 and message in result.stdout, f"{options}: {result}")


@pytest.mark.qualify("starts a JVM")
def test_output_matches_kafka(world):
    project = Project(world, {"services": {"kafka": {"environment": dict(AUTHORIZER)}}})
    node, address = project.nodes[0], f"{project.network.address(1)}:9092"
    node.environment["KAFKA_ADVERTISED_LISTENERS"] = f"PLAINTEXT://{address}"
    project.up()
    node.shell("moldau acl add alice idempotent-write --cluster")
    node.shell("moldau topic create a -p 2; echo b | moldau produce b; moldau consume b -g g -n 1 --from-beginning")
    for command in ("kafka-topics --list", "kafka-topics --list --exclude-internal", "kafka-topics --list --topic none",
                    "kafka-topics --describe --topic a", "kafka-topics --describe --under-replicated-partitions",
                    "kafka-topics --create --topic a --if-not-exists", "kafka-cluster cluster-id", "kafka-consumer-groups --list",
                    "kafka-configs --alter --topic b --add-config retention.ms=60000", "kafka-configs --describe --topic a",
                    "kafka-configs --describe --broker 1", "kafka-acls --list", "kafka-acls --list --cluster --principal User:alice"):
        command += f" --bootstrap-server {address}"
        equal(node.shell(command), re.sub(r"\tElr: .*", "", world.tools.run(*command.split()).ok()), command)
