"""The failures that docs/limits.md admits. Each is recognized by its event, its anomaly and evidence of its cause; any
other failure turns the soak red. The soak then does what the row advises, and goes on.
"""
import dataclasses
import typing

from tests.harness.checks import TIMEOUT
from tests.harness.history import Anomaly

NO_SERVICE, NO_RECOVERY, FAILED_PROCEDURE, SILENT_STALL = "no service", "no recovery", "failed procedure", "silent stall"


@dataclasses.dataclass(frozen=True)
class KnownFailure:
    row: str  # an anchor in docs/limits.md
    events: tuple[str, ...]
    anomalies: tuple[str, ...]
    has_evidence: typing.Callable  # takes the soak and the violation's text
    remedy: typing.Callable | None = None  # takes the soak
    seconds: int = TIMEOUT  # how long the failure must last for the evidence to be conclusive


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


def is_partly_hung(soak, _):
    """A broker whose heartbeats go on may be fenced later, as unreachable, and still holds on to some clients."""
    return any(broker.running() and broker.metric("moldau_hung_shards") < int(broker.properties["moldau.shards"])
               for broker in soak.site.brokers if any(disk.is_frozen for disk in broker.disks))


def follows_hung_disk(soak, _):
    return any(finding.step is soak.steps[-1] and finding.row == "hung-disk" for finding in soak.findings)


def refuses_to_start(soak, _):
    machine = victim(soak)
    return not machine.process and not (machine.disks[0].path / "moldau" / "__cluster_metadata-0").exists()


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


def is_first_read_eof(_, text):
    return "franz-go failed: record" in text and "closed the connection immediately" in text


KNOWN_FAILURES = [
    KnownFailure("starting-node-closes-connections", ("verdict",), (Anomaly.CLIENT_FAILURE,), is_first_read_eof),
    KnownFailure("replication-needs-read", ("start",), (NO_SERVICE, NO_RECOVERY), are_followers_denied, grant_read, seconds=15),
    KnownFailure("full-disk-fences-broker", ("two_full_disks",), (NO_SERVICE,), are_both_fenced, seconds=30),
    KnownFailure("hung-disk", ("hung_disk", "hung_dedicated_disk"), (NO_SERVICE,), is_partly_hung),
    KnownFailure("hung-disk", ("hung_disk", "hung_dedicated_disk"), (SILENT_STALL,), follows_hung_disk),
    KnownFailure("replaced-metadata-disk", ("replaced_metadata_disk",), (FAILED_PROCEDURE,), refuses_to_start, wipe_and_start),
    KnownFailure("no-leaders-after-power-loss", ("blackout",), (NO_RECOVERY,), needs_elections, elect_uncleanly, seconds=60),
]
