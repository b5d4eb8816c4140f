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


KNOWN_FAILURES: list[KnownFailure] = []
