"""Authentication with external credentials: an OpenID provider, a Kerberos realm, and delegation tokens."""
import contextlib
import json
import os
import subprocess
import urllib.parse
import urllib.request

import pytest
from kafka.net.sasl.oauth import AbstractTokenProvider

from tests.harness import command
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import BUILT, KafkaPython, Librdkafka, Program, Record, Security
from tests.harness.node import PROGRAMS, Node, moldau_binary
from tests.harness.tools import Tools

PROVIDER_PORT, KDC_PORT, NODE_PORT = 60, 61, 62  # offsets into the world's port range
OAUTH_CLASSES = "org.apache.kafka.common.security.oauthbearer"


class Provider:
    """An OpenID provider with the clients alice and bob."""

    def __init__(self, port):
        self.port, self.url, self.process = port, f"http://127.0.0.1:{port}", None

    def start(self, key_id):
        self.process = subprocess.Popen(["node", "provider.js", str(self.port), key_id, "alice", "bob"], cwd=BUILT / "provider",
                                        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        check(self.process.stdout.readline() == "ready\n", "the OpenID provider failed to start")

    def stop(self):
        self.process.kill()
        self.process.wait()

    def token(self, client):
        request = urllib.request.Request(f"{self.url}/token", urllib.parse.urlencode({
            "grant_type": "client_credentials", "client_id": client, "client_secret": f"{client}-secret"}).encode())
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return json.load(opener.open(request, timeout=TIMEOUT))["access_token"]


class Identities:
    """A node whose clients authenticate with OAUTHBEARER, Kerberos or a delegation token."""

    def __init__(self, world):
        self.port = world.port + NODE_PORT
        self.directory = world.directory / "identities"
        self.directory.mkdir()
        self.provider = Provider(world.port + PROVIDER_PORT)
        self.provider.start("first")
        self.kdc = subprocess.Popen([PROGRAMS / "kdc", self.directory, str(world.port + KDC_PORT), "alice", "kafka/localhost"],
                                    stdout=subprocess.PIPE, text=True)
        check(self.kdc.stdout.readline().startswith("ready"), "the KDC failed to start")
        self.krb5_conf = self.directory / "krb5.conf"
        listeners = {"PLAINTEXT": self.port, "CONTROLLER": self.port + 1, "OAUTH": self.port + 3, "KERBEROS": self.port + 4}
        self.node = Node(world.target, self.directory / "node", self.port, {
            "listeners": ",".join(f"{name}://127.0.0.1:{at}" for name, at in listeners.items()),
            "advertised.listeners": ",".join(f"{name}://localhost:{at}" for name, at in listeners.items()),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OAUTH:SASL_PLAINTEXT,KERBEROS:SASL_PLAINTEXT",
            "listener.name.oauth.sasl.enabled.mechanisms": "OAUTHBEARER,SCRAM-SHA-256",
            "listener.name.oauth.scram-sha-256.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
            "listener.name.oauth.oauthbearer.sasl.jaas.config": f"{OAUTH_CLASSES}.OAuthBearerLoginModule required;",
            "listener.name.oauth.oauthbearer.sasl.server.callback.handler.class": f"{OAUTH_CLASSES}.OAuthBearerValidatorCallbackHandler",
            "sasl.oauthbearer.jwks.endpoint.url": f"{self.provider.url}/jwks",
            "sasl.oauthbearer.expected.issuer": self.provider.url,
            "sasl.oauthbearer.expected.audience": "kafka",
            "listener.name.kerberos.sasl.enabled.mechanisms": "GSSAPI",
            "listener.name.kerberos.gssapi.sasl.jaas.config": self.krb5_login("kafka/localhost", "kafka.localhost"),
            "sasl.kerberos.service.name": "kafka",
            "delegation.token.secret.key": "a secret of all nodes",
        }, shards=world.shards, environment={"KRB5_CONFIG": str(self.krb5_conf)})
        self.node.start()
        self.tools = Tools(jvm=[f"-Djava.security.krb5.conf={self.krb5_conf}",
                                f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.provider.url}/token"])

    def krb5_login(self, principal, keytab):
        return (f'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true '
                f'keyTab="{self.directory / keytab}.keytab" principal="{principal}@MOLDAU.TEST";')

    def at(self, listener):
        return f"localhost:{self.port + {'OAUTH': 3, 'KERBEROS': 4}[listener]}"

    def oauth(self, client, secret=None):
        """Returns the Java client properties."""
        return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                "sasl.login.callback.handler.class": f"{OAUTH_CLASSES}.OAuthBearerLoginCallbackHandler",
                "sasl.jaas.config": f"{OAUTH_CLASSES}.OAuthBearerLoginModule required;",
                "sasl.oauthbearer.token.endpoint.url": f"{self.provider.url}/token",
                "sasl.oauthbearer.client.credentials.client.id": client,
                "sasl.oauthbearer.client.credentials.client.secret": secret or f"{client}-secret"}

    def kerberos(self):
        return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka",
                "sasl.jaas.config": self.krb5_login("alice", "alice")}

    def token(self, token_id, secret):
        return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256",
                "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required "
                                    f'username="{token_id}" password="{secret}" tokenauth="true";'}

    def properties(self, settings):
        file = self.directory / "client.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return file

    def java(self, tool, *args, listener, settings):
        return self.tools.run(tool, "--bootstrap-server", self.at(listener), "--command-config", self.properties(settings), *args)

    def moldau(self, *args, listener, settings):
        return subprocess.run([moldau_binary(), *args, "-b", self.at(listener), "-C", self.properties(settings)], capture_output=True, text=True,
                              timeout=TIMEOUT, env={**os.environ, "KRB5_CONFIG": str(self.krb5_conf), "no_proxy": "*"})

    def close(self):
        self.node.kill()
        self.provider.stop()
        self.kdc.terminate()
        self.tools.close()


@pytest.fixture
def identities(world):
    return world.enter_context(contextlib.closing(Identities(world)))


def round_trip(client, bootstrap):
    topic = f"by-{client.name}"
    client.produce(bootstrap, topic, [Record(b"k", b"v")])
    equal([r.value for r in client.consume(bootstrap, topic, 1)], [b"v"], client.name)


def test_openid(identities):
    """Clients authenticate with tokens from an OpenID provider."""
    identities.java("kafka-topics", "--create", "--topic", "by-java", listener="OAUTH", settings=identities.oauth("alice")).ok()
    result = identities.moldau("topic", "list", listener="OAUTH", settings=identities.oauth("bob"))
    check("by-java" in result.stdout, f"moldau: {result.stdout}{result.stderr}")
    result = identities.moldau("consume", "by-java", "--group", "of-bob", "--from-beginning", "--until-end", listener="OAUTH", settings=identities.oauth("bob"))
    equal((result.returncode, result.stdout, result.stderr), (0, "", ""), "moldau as a member of a group")

    class Tokens(AbstractTokenProvider):
        def token(self):
            return identities.provider.token("alice")

    class Oauth(Security):
        def for_librdkafka(self):
            return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.method": "oidc",
                    "sasl.oauthbearer.client.id": "alice", "sasl.oauthbearer.client.secret": "alice-secret",
                    "sasl.oauthbearer.token.endpoint.url": f"{identities.provider.url}/token"}

        def for_kafka_python(self):
            return {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": Tokens()}

    security = Oauth("SASL_PLAINTEXT", mechanism="OAUTHBEARER", username="alice", password=identities.provider.token("alice"))
    for client in (Librdkafka(security), KafkaPython(security), Program("franz-go", [str(BUILT / "franz-go")], security=security)):
        round_trip(client, identities.at("OAUTH"))


def test_key_rotation(identities):
    """Tokens that the provider did not sign are rejected, and rotated keys are discovered."""
    forged = identities.directory / "forged"
    forged.write_text(identities.provider.token("alice")[:-8] + "AAAAAAAA")
    result = identities.moldau("topic", "list", listener="OAUTH", settings={**identities.oauth("alice"), "sasl.oauthbearer.token.endpoint.url": f"file:{forged}"})
    check(result.returncode != 0 and "invalid_token" in result.stderr, f"a forged token: {result.stdout}{result.stderr}")
    identities.provider.stop()
    identities.provider.start("second")
    eventually(lambda: identities.moldau("topic", "list", listener="OAUTH", settings=identities.oauth("alice")).returncode == 0,
               "a token that is signed with the provider's new key is accepted")


def test_kerberos(identities):
    """Clients authenticate with a Kerberos ticket."""
    identities.java("kafka-topics", "--create", "--topic", "by-kerberos", listener="KERBEROS", settings=identities.kerberos()).ok()
    result = identities.moldau("topic", "list", listener="KERBEROS", settings=identities.kerberos())
    check("by-kerberos" in result.stdout, f"moldau: {result.stdout}{result.stderr}")
    # librdkafka obtains the ticket directly from the keytab, without kinit.
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "GSSAPI", "sasl.kerberos.service.name": "kafka", "sasl.kerberos.kinit.cmd": "true"}
    kcat_result = subprocess.run(["kcat", "-L", "-b", identities.at("KERBEROS"), *(f"-X{key}={value}" for key, value in settings.items())],
                                 capture_output=True, text=True, timeout=TIMEOUT,
                                 env={**os.environ, "KRB5_CONFIG": str(identities.krb5_conf), "KRB5_CLIENT_KTNAME": str(identities.directory / "alice.keytab"),
                                      "KRB5CCNAME": str(identities.directory / "tickets")})
    check("by-kerberos" in kcat_result.stdout, f"kcat: {kcat_result.stdout}{kcat_result.stderr}")
    wrong = {**identities.kerberos(), "sasl.jaas.config": identities.krb5_login("alice", "kafka.localhost")}
    check(identities.moldau("topic", "list", listener="KERBEROS", settings=wrong).returncode != 0, "a client authenticated as alice without her key")


def test_delegation_token(identities):
    """A delegation token authenticates its holder as the owner until it expires."""
    created = identities.java("kafka-delegation-tokens", "--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob",
                              listener="OAUTH", settings=identities.oauth("alice")).ok()
    row = created.strip().splitlines()[-1].split()
    token = identities.token(row[0], row[1])
    identities.java("kafka-topics", "--list", listener="OAUTH", settings=token).ok()
    result = identities.moldau("topic", "list", listener="OAUTH", settings=token)
    equal(result.returncode, 0, f"moldau: {result.stdout}{result.stderr}")
    tool_result = identities.java("kafka-delegation-tokens", "--create", "--max-life-time-period", "-1", listener="OAUTH", settings=token)
    check("not allowed" in tool_result.out + tool_result.err, f"a token-authenticated client created another token: {tool_result.out}{tool_result.err}")
    renewed = identities.java("kafka-delegation-tokens", "--renew", "--renew-time-period", "-1", "--hmac", row[1], listener="OAUTH", settings=identities.oauth("bob")).ok()
    check("Completed renew" in renewed, renewed)
    description = identities.java("kafka-delegation-tokens", "--describe", "--owner-principal", "User:alice", listener="OAUTH", settings=identities.oauth("alice")).ok()
    check(row[0] in description, description)
    identities.java("kafka-delegation-tokens", "--expire", "--expiry-time-period", "-1", "--hmac", row[1], listener="OAUTH", settings=identities.oauth("alice")).ok()
    check(identities.moldau("topic", "list", listener="OAUTH", settings=token).returncode != 0, "an expired token was accepted")


@pytest.mark.moldau_only
def test_mirror_logs_in_with_oauth(world, identities):
    copy = world.start_node()
    command.run(f"-b localhost:{identities.port} produce by-mirror", "one\n")
    source = f"--from {identities.at('OAUTH')} --source-config"
    refused = command.run(f"-b {copy.bootstrap} mirror create m {source} {identities.properties(identities.oauth('alice', 'a-wrong-secret'))}", code=1).stderr
    check("invalid_client" in refused, f"the provider's reason is not named: {refused}")

    login = identities.properties(identities.oauth("alice"))
    steps = (f"create m {source} {login}", "describe m --wait", f"verify m --source-config {login}")
    shown = refused + "".join(command.run(f"-b {copy.bootstrap} mirror {step}").stdout for step in steps) + copy.log_file.read_text()
    equal(command.run(f"-b {copy.bootstrap} consume by-mirror --from-beginning --until-end").stdout, "one\n", "the records of the copy")
    for secret in ("alice-secret", "a-wrong-secret"):
        check(secret not in shown, f"{secret} is shown")
