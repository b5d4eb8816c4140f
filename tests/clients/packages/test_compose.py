"""Compose files with Moldau's image, under runc: the two that we ship, and the kinds that people write for other images.

`x-test` in each file of compose/ says what to expect:

  refusal     every node first exits with this text; the test then follows the advice in the message
  client      how a tool in the last node connects
  brokers     how many it must see (default: one per node)
  script      must succeed in that node. `rejects TEXT COMMAND...` expects a command to fail with that text
  persistent  the records survive when the containers are replaced
"""
import base64
import http.server
import json
import pathlib
import re
import socketserver
import ssl
import subprocess
import threading
import time

import pytest

from tests.clients.packages.commands import build_directory, run
from tests.clients.packages.compose_project import Project, read_compose_file
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import ROOT

FILES = pathlib.Path(__file__).with_name("compose")
IN_CI = {"apache-tls-requested", "bitnami-sasl", "confluent-three-zookeeper"}
OTHERS = pytest.mark.qualify("all files together take minutes")
SHELL_FUNCTIONS = """rejects() { local output; ! output=$("${@:2}" 2>&1) && grep -qiE "$1" <<<"$output" || ! echo "$*: $output"; }
login() {
  local module=scram.Scram
  [[ $1 != PLAIN ]] || module=plain.Plain
  printf '%s\\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=$1 >/tmp/login \\
    "sasl.jaas.config=org.apache.kafka.common.security.${module}LoginModule required username='$2' password='$3';"
  echo --command-config /tmp/login
}
"""


def secrets():
    """Returns a directory with a self-signed certificate in every format, under the names that Bitnami's image expects."""
    directory = build_directory() / "secrets"
    if not directory.exists():
        directory.mkdir()
        run("bash", "-ec", """
            openssl req -x509 -newkey rsa:2048 -nodes -keyout kafka.keystore.key -out kafka.keystore.pem -subj /CN=kafka \
              -addext subjectAltName=DNS:kafka,DNS:localhost,DNS:host.docker.internal
            cp kafka.keystore.pem kafka.truststore.pem
            echo store-secret >password
            openssl pkcs12 -export -passout file:password -inkey kafka.keystore.key -in kafka.keystore.pem -out kafka.keystore.jks
            openssl pkcs12 -export -legacy -passout file:password -nokeys -in kafka.keystore.pem -out kafka.truststore.jks
            chmod a+r *""", cwd=directory)
    return directory


def start_identity_provider(world, address):
    """Serves signing keys and a token for alice at https://host.docker.internal:8443."""
    def encode(content):
        return base64.urlsafe_b64encode(content if isinstance(content, bytes) else json.dumps(content).encode()).decode().rstrip("=")

    key = secrets() / "kafka.keystore.key"
    modulus = bytes.fromhex(run("openssl", "rsa", "-in", key, "-modulus", "-noout").split("=")[1])
    claims = {"sub": "alice", "iss": "provider", "aud": "kafka", "iat": int(time.time()), "exp": int(time.time()) + 3600}
    token = f"{encode({'alg': 'RS256', 'kid': 'one'})}.{encode(claims)}"
    token += "." + encode(subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=token.encode()))
    pages = {"/keys": {"keys": [{"kty": "RSA", "kid": "one", "n": encode(modulus), "e": "AQAB"}]}, "/token": {"access_token": token}}

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            body = json.dumps(pages[self.path]).encode()
            self.send_response(200)
            self.send_header("Content-Length", len(body))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

    server = world.enter_context(socketserver.ThreadingTCPServer((address, 8443), Handler, bind_and_activate=False))
    server.allow_reuse_address = server.daemon_threads = True
    server.server_bind()
    server.server_activate()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(secrets() / "kafka.keystore.pem", key)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    world.callback(server.shutdown)


def follow_advice(project, refusal):
    for node in project.nodes:
        node.start()
    voters = []
    for node in project.nodes:
        equal(node.process.wait(TIMEOUT), 2, f"the exit code of {node.name}")
        check(refusal in node.output(), node.output())
        for variable in re.findall(r"remove (KAFKA_\w+)", node.output()):
            del node.environment[variable]
        for name, value in re.findall(r"^    (\w+): (.*)", node.output(), re.M):
            if name == "user":
                node.definition[name] = json.loads(value)
            elif "SERVICE_NAME" in value:
                voters.append((node, name, value.replace("SERVICE_NAME", node.name)))
            else:
                node.environment[name] = value
    for node, name, _ in voters:
        node.environment[name] = ",".join(voter for _, _, voter in voters)


@pytest.mark.parametrize("name", [pytest.param(path.stem, marks=() if path.stem in IN_CI else OTHERS)
                                  for path in sorted(FILES.iterdir())])
def test_file(world, name):
    compose = read_compose_file(FILES / f"{name}.yaml")
    project, expected = Project(world, compose), compose["x-test"]
    run("cp", "-a", secrets(), world.directory)
    run("install", "-d", "-o", "1001", world.directory / "owned-by-1001")
    if "oauth" in name:
        start_identity_provider(world, project.network.address(0))
    if "refusal" in expected:
        follow_advice(project, expected["refusal"])
    project.up()
    node, client = project.nodes[-1], f"--bootstrap-server {expected['client']}"
    brokers = expected.get("brokers", len(project.nodes))
    node.shell(f"""{SHELL_FUNCTIONS}
        cub kafka-ready {client} {brokers} {TIMEOUT}
        kafka-topics {client} --create --topic greetings --replication-factor {brokers}
        echo hello | kafka-console-producer {client} --topic greetings
        {expected.get('script', '')}""")
    if expected.get("persistent"):
        node.stop()
        project.up()
    consume = f"{SHELL_FUNCTIONS}kafka-console-consumer {client} --topic greetings --from-beginning --max-messages 1"
    equal(node.shell(consume), "hello\n", "the records")


@pytest.mark.parametrize("name", ["one-node", "three-nodes"])
def test_shipped_file(world, name):
    """The nodes advertise their published ports, serve the console, and keep their records. One of three may stop."""
    project = Project(world, read_compose_file(ROOT / "packaging" / "compose" / f"{name}.yaml"))
    project.up()
    first, last = project.nodes[0], project.nodes[-1]
    first.shell(f"cub kafka-ready -b {first.name}:19092 {len(project.nodes)} {TIMEOUT}; echo one | moldau produce words")
    advertised = run(*project.network.inside(1), "kcat", "-L", "-m", TIMEOUT, "-b", "127.0.0.1:9092")
    for node in project.nodes:
        equal(node.definition["image"], project.image["Tag"], "the image")
        check(f"broker {node.host} at localhost:{node.definition['ports'][0].split(':')[1]}" in advertised, advertised)
    last.wait_until_healthy(f"curl -sf -H 'Host: localhost:9644' {first.name}:9644/api/topics | grep words")
    last.stop()
    if last is first:
        project.up()
    first.shell(f"echo two | moldau --timeout {TIMEOUT}s produce words")
    equal(first.shell("moldau consume words --from-beginning --count 2"), "one\ntwo\n", "the records")
