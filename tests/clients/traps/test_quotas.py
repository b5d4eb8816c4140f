"""Producers that ignore the throttle time of a produce quota (KIP-219)."""
import itertools
import time

import pytest

from tests.clients.traps.libraries import for_each
from tests.clients.traps.table import affected
from tests.harness.checks import equal, eventually

pytestmark = pytest.mark.qualify("installing eight libraries takes minutes")

BYTES_PER_SECOND = 1000
BURST_S = 10
DEFAULT_TIMEOUTS_S = {"kafka-go": 10, "@platformatic/kafka": 30, "confluent-kafka": 60, "aiokafka": 40}
REMEDIES = {"kafka-go": {"timeout_ms": 600_000}, "@platformatic/kafka": {"idempotent": True}, "confluent-kafka": {"idempotent": True},
            "aiokafka": {"timeout_ms": 600_000}}
ONCE = False, 1
numbers = itertools.count()


def start(world):
    world.start({})
    world.moldau("quota", "set", "--every-client", f"producer_byte_rate={BYTES_PER_SECOND}")


def throttle(world, library, seconds, settings):
    """Starts a producer with its own quota and topic, and gets it throttled. Returns its settings."""
    name = f"t{next(numbers)}"  # a client id that does not reveal the library
    world.create(name)
    settings = {"topic": name, "client_id": name, **settings}
    library.run("send", "x" * BYTES_PER_SECOND * (BURST_S + seconds), **settings)
    return settings


def send_while_throttled(world, library, seconds, **settings):
    """Returns whether the application saw an error, and whether the record is stored never, once or more often."""
    settings = throttle(world, library, seconds, settings)
    end = time.monotonic() + seconds + 1
    error = library.error_of("send", "payment", **settings)
    time.sleep(max(0, end - time.monotonic()))  # until the muted connection has been read
    outcome = bool(error), min(world.copies(settings["topic"], "payment"), 2)
    print(library.name, settings, outcome, error)
    return outcome


def expected_outcome(library):
    if library.name in affected("duplicates under a quota"):
        return False, 2
    return (True, 1) if library.name in affected("timeouts under a quota") else ONCE


def test_short_timeouts(world, libraries):
    """A stall of this machine can change an outcome, so an unexpected one is tried again."""
    start(world)

    def observe(library):
        def expect_outcome(outcome, settings):
            eventually(lambda: send_while_throttled(world, library, 4, **{"timeout_ms": 2000} | settings) == outcome,
                       f"{library.name} with {settings} has the outcome {outcome}")
        expect_outcome(expected_outcome(library), {})
        if expected_outcome(library) != ONCE:
            expect_outcome(ONCE, REMEDIES[library.name])
    for_each(libraries, observe)


def test_default_timeouts(world, libraries):
    """The timeouts that the table and the doctor state."""
    start(world)

    def observe(library):
        for change_s, outcome in ((-4, ONCE), (6, expected_outcome(library))):
            equal(send_while_throttled(world, library, DEFAULT_TIMEOUTS_S[library.name] + change_s), outcome, library.name)
    for_each({name: libraries[name] for name in DEFAULT_TIMEOUTS_S}, observe)


@pytest.mark.moldau_only("Apache Kafka does not report clients to the doctor")
def test_doctor(world, libraries):
    """Reports the affected libraries with their default settings, but not after a short throttle or with the remedy."""
    start(world)

    def long_throttle(library):
        identity = {"client_id": None} if library.name == "aiokafka" else {}  # only its default client id reveals it
        if library.name in REMEDIES:
            throttle(world, library, DEFAULT_TIMEOUTS_S[library.name] * 2 // 3, identity)
            throttle(world, library, 300, identity | REMEDIES[library.name])
        return throttle(world, library, 300, identity)["topic"]
    topics = for_each(libraries, long_throttle)
    named = {f["topic"]: (f["pitfall"], f["evidence"][0].partition(":")[0].removeprefix("Probably ")) for f in world.findings()}
    equal(named, {topics[name]: (trap, name.replace("confluent-kafka", "librdkafka"))
                  for trap in ("duplicates under a quota", "timeouts under a quota") for name in affected(trap)}, "the findings")
