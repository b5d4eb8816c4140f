"""A mirror of a secured source. Its login stays secret."""
import json

import pytest

from tests.harness import command, tiering
from tests.harness.certificates import openssl
from tests.harness.checks import check, equal, eventually

pytestmark = pytest.mark.moldau_only


def write_properties(world, settings):
    file = world.directory / "source.properties"
    file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return file


def mirror_and_verify(world, copy, name, address, settings):
    """Mirrors the topic `name`, and returns everything that the commands print."""
    command.moldau(world, f"produce {name}", "one\n")
    file = write_properties(world, settings)
    steps = (f"create {name} --from {address} --source-config {file} --topic {name}", f"describe {name} --wait",
             f"describe {name} --json", f"verify {name} --source-config {file}")
    results = [command.run(f"-b {copy.bootstrap} mirror {step}") for step in steps]
    equal(command.run(f"-b {copy.bootstrap} consume {name} --from-beginning --until-end").stdout, "one\n", f"the records of {name}")
    return "".join(result.stdout + result.stderr for result in results)


def test_logins(world):
    """PLAIN, SCRAM, sessions that expire, and a client certificate whose files only the command can read."""
    store = world.directory / "store"
    with_backup = tiering.settings("moldau", tiering.directory_store(store))
    copy = world.start_node(with_backup)
    client = world.certificates.issue("mirror")
    keystore = world.directory / "mirror.p12"
    openssl("pkcs12", "-export", "-in", client.both, "-out", keystore, "-passout", "pass:keystore-secret")
    certificate = {**world.security("SSL").for_java(), "ssl.keystore.location": keystore, "ssl.keystore.type": "PKCS12",
                   "ssl.keystore.password": "keystore-secret"}
    logins = {"plain": ("SECURE", world.security("SASL_SSL", "PLAIN", "bob").for_java()),
              "scram": ("SHORT", world.security("SASL_PLAINTEXT", "SCRAM-SHA-512", "bob").for_java()),
              "certificate": ("TLS", certificate)}
    shown = "".join(mirror_and_verify(world, copy, name, world.at(listener), settings) for name, (listener, settings) in logins.items())

    keystore.unlink()
    copy.stop()
    copy.start()
    for name in logins:
        command.moldau(world, f"produce {name}", "two\n")
        eventually(lambda: "two" in command.run(f"-b {copy.bootstrap} consume {name} --from-beginning --until-end").stdout, f"{name} goes on")

    wrong = write_properties(world, world.security("SASL_SSL", "PLAIN", "bob", "a-wrong-secret").for_java())
    refused = command.run(f"-b {copy.bootstrap} mirror alter plain --from {world.at('SECURE')} --source-config {wrong}", code=1).stderr
    check("uthentication" in refused, f"a wrong password is not named: {refused}")
    # The stored login is not sent to a new address.
    command.run(f"-b {copy.bootstrap} mirror alter plain --from {world.at('SECURE')}", code=1)

    command.run(f"-b {copy.bootstrap} backup now")
    metadata_log = copy.data / "__cluster_metadata-0"
    shown += refused + copy.log_file.read_text() + command.run(f"log dump {metadata_log} --records").stdout
    shown += world.tools.run("kafka-configs", "--bootstrap-server", copy.bootstrap, "--describe", "--all", "--broker", "1").ok()
    shown += command.run(f"-b {copy.bootstrap} cluster config").stdout + json.dumps(command.run(f"-b {copy.bootstrap} mirror list --json").stdout)
    for secret in (world.passwords["bob"], "a-wrong-secret", "keystore-secret", "PRIVATE KEY"):
        check(secret not in shown, f"{secret} is shown")
        check(not any(secret.encode() in file.read_bytes() for file in store.rglob("*") if file.is_file()), f"{secret} is backed up")
    copy.stop()
    successor = world.new_node(with_backup)
    successor.command()
    restored = command.run(f"restore -c {successor.properties_file} --dry-run", code=1)
    check("mirror plain is gone" in restored.stdout + restored.stderr, f"a restore does not name the mirror: {restored}")


def test_quota_that_outlasts_a_session(world):
    """Each batch is followed by a throttle of two sessions. A new connection would only fetch the last batch again."""
    copy = world.start_node()
    command.moldau(world, "quota set --user bob consumer_byte_rate=20000")
    file = write_properties(world, world.security("SASL_PLAINTEXT", "SCRAM-SHA-512", "bob").for_java())
    for _ in range(4):
        command.moldau(world, "produce large", "x" * 100_000 + "\n")
    command.run(f"-b {copy.bootstrap} mirror create m --from {world.at('SHORT')} --source-config {file} --topic large --throttle 40kB")
    command.run(f"-b {copy.bootstrap} mirror describe m --wait")
    received = command.run(f"-b {copy.bootstrap} consume large --from-beginning --until-end").stdout
    equal(len(received.split()), 4, "the records")


def test_login_is_no_setting_of_a_listener(world):
    """Its keys end like those that a listener between brokers cannot change."""
    copy = world.new_node()
    copy.properties |= world.server_properties(copy.port)
    key = "listener.name.sasl.plain.sasl.jaas.config"
    copy.properties |= {"inter.broker.listener.name": "SASL", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                        key: copy.properties[key].replace("required", f'required username="bob" password="{world.passwords["bob"]}"')}
    copy.start()
    mirror_and_verify(world, copy, "plain", world.at("SASL"), world.security("SASL_PLAINTEXT", "PLAIN", "bob").for_java())
    equal(copy.metric("moldau_listener_problems"), 0, "the problems of listeners")


def test_missing_rights(world):
    """Each missing right is named, and granting it is enough."""
    source = world.new_node(authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer", super_users="User:ANONYMOUS")
    source.properties |= world.server_properties(source.port)
    source.start()
    world.node, copy = source, world.start_node()
    command.moldau(world, "produce orders", "one\n")
    file = write_properties(world, world.security("SASL_PLAINTEXT", "PLAIN", "bob").for_java())

    def grant(operation, resource, verb="add"):
        command.moldau(world, f"acl {verb} bob {operation} {resource}" + " --yes" * (verb == "remove"))

    def await_text(text):
        eventually(lambda: text in command.run(f"-b {copy.bootstrap} mirror describe m").stdout, f"the mirror says {text}")

    grant("describe", "--topic orders")
    created = command.run(f"-b {copy.bootstrap} mirror create m --from {world.at('SASL')} --source-config {file} --sync-interval 200ms")
    check("right to Read" in created.stdout, f"create says: {created.stdout}")
    await_text("right to Describe the source cluster")
    grant("read", "--topic orders")
    await_text("right to DescribeConfigs")
    grant("describe-configs", "--topic orders")
    await_text("100 %")
    grant("read", "--topic orders", "remove")
    command.moldau(world, "produce orders", "two\n")
    await_text("orders-0 is WAITING: the mirror's login lacks the right to Read")
    grant("read", "--topic orders")
    eventually(lambda: "two" in command.run(f"-b {copy.bootstrap} consume orders --from-beginning --until-end").stdout, "it goes on")

    # The source does not list a group that the login may not describe.
    grant("describe", "--group billing")
    command.moldau(world, "consume orders -g billing --from-beginning -n 1")
    eventually(lambda: "billing" in command.run(f"-b {copy.bootstrap} group list").stdout, "the group is mirrored")
    grant("describe", "--group billing", "remove")
    await_text("group billing: The mirror's login lacks the right to Describe")
