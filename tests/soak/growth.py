"""Finds what piles up on a node: memory, file descriptors and files."""
import os
import re

from tests.harness.history import Violation

MEMORY, DESCRIPTORS, STRAY_FILES = "memory growth", "descriptor growth", "stray files"

# What a log directory holds when nothing is being written, moved or deleted. A crash can leave the temporary copy
# of a file with a fixed name, which the next write reuses.
DIRECTORY_FILES = re.compile(r"(\.lock|\.moldau_(run|seal|state|voter)|moldau\.journal|meta\.properties|bootstrap\.checkpoint|[a-z-]+-offset-checkpoint)(\.tmp)?")
LOG_FILES = re.compile(r"\d{20}(\.(log|index|timeindex|txnindex|snapshot)|-\d{10}\.checkpoint)|(leader-epoch-checkpoint"
                       r"|partition\.metadata|quorum-state|\.moldau_state|moldau\.(end|manifest))(\.tmp)?"
                       r"|0[4-9]\d{18}\.log\.cleaned")  # a journal token

# (anomaly, field of Usage, how much it may rise in a third of a calm period)
RESOURCES = ((MEMORY, "megabytes", 5), (DESCRIPTORS, "descriptors", 20))


def usage_violations(usage, first_calm, last_calm):
    """`usage` is by host, and the calm periods are (start, end). Peaks come and go, so this compares minimums.

    A steady leak shows from each third of the last period to the next; a single step is a broker getting its leaders
    back. A leak that each fault adds to shows against the first period, where the bound is wider, because the faults
    have moved replicas, leaders and connections.
    """
    def floors(samples, field, start, end):
        return [min((getattr(sample, field) for sample in samples if 3 * (sample.time - start) // (end - start) == third), default=0)
                for third in range(3)]

    for anomaly, field, allowance in RESOURCES:
        initial = max(floors(samples, field, *first_calm)[-1] for samples in usage.values())
        for host, samples in usage.items():
            before, between, after = floors(samples, field, *last_calm)
            if min(between - before, after - between) > allowance:
                yield Violation(anomaly, f"{host} went from {before:.0f} to {after:.0f} {field} under a steady load")
            elif after > 3 * initial:
                yield Violation(anomaly, f"{host} has {after:.0f} {field}; before the faults, no node had more than {initial:.0f}")


def stray_files(directory, replicas):
    """Yields the paths in a log directory that belong neither to it nor to one of these replicas."""
    for name in os.listdir(directory):
        if name in replicas or name == "__cluster_metadata-0":
            yield from (path for path in (directory / name).glob("*") if not LOG_FILES.fullmatch(path.name)
                        or (path.suffix.endswith("index") and not path.with_suffix(".log").exists()))
        elif not DIRECTORY_FILES.fullmatch(name):
            yield directory / name
