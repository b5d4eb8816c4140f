"""The failures that docs/limits.md admits. Each is recognized by its event, its anomaly and evidence of its cause; any
other failure turns the soak red. The soak then does what the row advises, and goes on.
"""
import dataclasses
import typing

from tests.harness.checks import TIMEOUT

NO_SERVICE, NO_RECOVERY, FAILED_PROCEDURE, SILENT_STALL = "no service", "no recovery", "failed procedure", "silent stall"


@dataclasses.dataclass(frozen=True)
class KnownFailure:
    row: str  # an anchor in docs/limits.md
    events: tuple[str, ...]
    anomalies: tuple[str, ...]
    has_evidence: typing.Callable  # takes the soak and the violation's text
    remedy: typing.Callable | None = None  # takes the soak
    seconds: int = TIMEOUT  # after which the evidence is conclusive, even before the check's own deadline


def victim(soak):
    return soak.steps[-1].choices[0]


def fenced(soak):
    return soak.site.status().get("brokers", {}).get("fenced", [])


def are_followers_denied(soak, _):
    return soak.site.status().get("under_replicated") and any(broker.metric("moldau_denied_total") for broker in soak.site.brokers)


def grant_read(soak):
    for machine in (*soak.site.machines, soak.site.spare):
        if not machine.is_controller:
            soak.site.run(f"moldau acl add {machine.host} read --topic '*'")


def are_both_fenced(soak, _):
    return not soak.steps[-1].end and sorted(fenced(soak)) == [machine.number for machine in victim(soak)]


def kill_hung_broker(soak):
    """If that does not help, the disk was not the cause. The process cannot exit before its disk responds."""
    soak.hung_machine.process.kill()


def refuses_to_start(_, text):
    return "exited with code 1 during startup" in text and "start with all log directories empty" in text


def wipe_and_start(soak):
    for disk in victim(soak).disks:
        disk.replace()
    victim(soak).start()


def needs_elections(soak, _):
    layout = soak.site.layout
    return layout.has_old_features and not layout.has_durable_acks and soak.site.status().get("needs_election")


def elect_uncleanly(soak):
    for partition in soak.site.status()["needs_election"]:
        soak.site.run("moldau cluster elect --unclean --topic {topic} --partition {partition} -y".format(**partition))


KNOWN_FAILURES = [
    KnownFailure("replication-needs-read", ("start",), (NO_SERVICE, NO_RECOVERY), are_followers_denied, grant_read, seconds=15),
    KnownFailure("full-disk-fences-broker", ("two_full_disks",), (NO_SERVICE,), are_both_fenced, seconds=30),
    KnownFailure("hung-disk", ("hung_disk", "hung_dedicated_disk"), (NO_SERVICE,), lambda soak, _: soak.hung_machine, kill_hung_broker),
    KnownFailure("hung-disk", ("hung_disk", "hung_dedicated_disk"), (SILENT_STALL,), lambda soak, _: soak.has_met("hung-disk")),
    KnownFailure("replaced-metadata-disk", ("replaced_metadata_disk",), (FAILED_PROCEDURE,), refuses_to_start, wipe_and_start),
    KnownFailure("no-leaders-after-power-loss", ("blackout",), (NO_RECOVERY,), needs_elections, elect_uncleanly, seconds=60),
]
