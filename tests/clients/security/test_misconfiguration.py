"""The moldau CLI's error messages when the client configuration does not match the listener."""
from tests.harness.checks import check, equal

LISTENERS = {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT", "SECURE": "SASL_SSL"}


def expect_failure(world, label, listener, settings):
    """Returns the error output. The command must fail without waiting for its timeout."""
    result = world.moldau("topic", "list", "--timeout", "1h", listener=listener, settings=settings)
    check(result.returncode != 0, f"{label} was served")
    return result.stderr


def test_wrong_protocol(world):
    """With the wrong security.protocol, the error names the correct value."""
    for listener, expected in LISTENERS.items():
        for protocol in ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"):
            if protocol == expected:
                continue
            error = expect_failure(world, f"{protocol} at {expected}", listener, world.security(protocol, "PLAIN" if protocol.startswith("SASL") else None).for_java())
            check(f"security.protocol={expected}" in error, f"{protocol} at {expected}: {error}")


def test_certificates(world):
    """With a missing client certificate or an untrusted CA, the error names the config to set."""
    for protocol in ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"):
        error = expect_failure(world, f"{protocol} without a certificate", "TLS", world.security(protocol, "PLAIN" if protocol.startswith("SASL") else None).for_java())
        check("ssl.keystore.location" in error if protocol.endswith("SSL") else "SSL" in error, f"{protocol} without a certificate: {error}")
    without_truststore = world.security("SASL_SSL", "PLAIN").for_java()
    del without_truststore["ssl.truststore.location"], without_truststore["ssl.truststore.type"]
    error = expect_failure(world, "an untrusted CA", "SECURE", without_truststore)
    check("ssl.truststore.location" in error, f"an untrusted CA: {error}")


def test_misspelled_key(world):
    """A misspelled key in the client properties file is reported, and valid keys are not."""
    settings = {**world.security("SASL_PLAINTEXT", "PLAIN").for_java(), "linger.ms": "5", "group.id": "g"}
    equal(world.moldau("topic", "list", listener="SASL", settings=settings).stderr, "", "warnings for valid keys")
    error = world.moldau("topic", "list", listener="SASL", settings={**settings, "sasl.mechanisms": "PLAIN"}).stderr
    check("unknown setting 'sasl.mechanisms'; did you mean 'sasl.mechanism'?" in error, error)
