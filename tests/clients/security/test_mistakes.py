"""What the moldau command says to somebody whose client settings do not fit the listener."""
from tests.harness.checks import check, equal

LISTENERS = {"PLAINTEXT": "PLAINTEXT", "SASL": "SASL_PLAINTEXT", "SECURE": "SASL_SSL"}


def refused(world, what, listener, settings):
    """Returns the error, which must not wait for the timeout."""
    done = world.moldau("topic", "list", "--timeout", "1h", listener=listener, settings=settings)
    check(done.returncode != 0, f"{what} was served")
    return done.stderr


def test_wrong_protocol(world):
    """A client with another security protocol than the listener's is told the right one."""
    for listener, expected in LISTENERS.items():
        for used in ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"):
            if used == expected:
                continue
            said = refused(world, f"{used} at {expected}", listener, world.security(used, "PLAIN" if used.startswith("SASL") else None).for_java())
            check(f"security.protocol={expected}" in said, f"{used} at {expected}: {said}")


def test_certificates(world):
    """Who shows no certificate, or trusts another authority, is told which key to set."""
    for used in ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"):
        said = refused(world, f"{used} without a certificate", "TLS", world.security(used, "PLAIN" if used.startswith("SASL") else None).for_java())
        check("ssl.keystore.location" in said if used.endswith("SSL") else "SSL" in said, f"{used} without a certificate: {said}")
    distrusting = world.security("SASL_SSL", "PLAIN").for_java()
    del distrusting["ssl.truststore.location"], distrusting["ssl.truststore.type"]
    said = refused(world, "an unknown authority", "SECURE", distrusting)
    check("ssl.truststore.location" in said, f"an unknown authority: {said}")


def test_misspelt(world):
    """A misspelt key in the file of client properties is named, and others are not."""
    settings = {**world.security("SASL_PLAINTEXT", "PLAIN").for_java(), "linger.ms": "5", "group.id": "g"}
    equal(world.moldau("topic", "list", listener="SASL", settings=settings).stderr, "", "what is said of good keys")
    said = world.moldau("topic", "list", listener="SASL", settings={**settings, "sasl.mechanisms": "PLAIN"}).stderr
    check("unknown setting 'sasl.mechanisms'; did you mean 'sasl.mechanism'?" in said, said)
