"""Judges the clients' history against a last replay of each topic, with the rules of harness/history.py and a few for
the soak's applications. `events` and `logs` are by topic.
"""
import statistics

from tests.harness import history
from tests.harness.history import Anomaly, Violation, of_kind
from tests.soak import workload

NO_SERVICE = "no service"
MAX_STALENESS_MS = 30_000  # how long a deposed leader may serve a client that can still reach it (docs/clusters.md)
MAX_MEDIAN_LATENESS_MS = 3000  # faults delay only some of the scheduled records


def origin_violations(events, log):
    """Each record must have been sent, and to this partition. At the end, only a failed producer has records in doubt."""
    failed = {e.client for e in events if e.kind == "failed"}
    sent = {(e.details[0], (e.client, e.details[1])) for e in events if e.kind in ("acknowledged", "added")}
    for partition, records in log.items():
        for offset, record in records:
            if (partition, record) not in sent and record[0] not in failed:
                yield Violation(Anomaly.INVENTED_RECORD, f"partition {partition}: no client knows of {record} at {offset}")


def count_violations(orders, totals):
    """The job must have counted each order once, in order."""
    for partition, records in orders.items():
        expected = [(f"{producer}/{number}", count) for count, (_, (producer, number)) in enumerate(records, 1)]
        actual = [record for _, record in totals[partition]]
        if actual != expected:
            at = next((index for index, (a, b) in enumerate(zip(actual, expected)) if a != b), min(len(actual), len(expected)))
            yield Violation(Anomaly.UNSEEN_WRITE if at == len(actual) else Anomaly.WRONG_STATE,
                            f"partition {partition}: the job wrote {actual[at:at + 1]} instead of {expected[at:at + 1]}")


def compaction_violations(events, log):
    """Each key must end with its last acknowledged value, or be absent if that is a tombstone."""
    written = {(e.details[0], e.details[1] % workload.KEYS): e.details[1] for e in of_kind(events, "acknowledged")}
    kept = {(partition, number % workload.KEYS): number for partition, records in log.items() for _, (_, number) in records}
    for key, number in written.items():
        if kept.get(key, number if number % workload.DELETE_EVERY == 0 else -1) < number:
            yield Violation(Anomaly.LOST_WRITE, f"partition {key[0]}: key {key[1]} ends with record {kept.get(key)} instead of {number}")
    remaining = {number for records in log.values() for _, (_, number) in records}
    yield from history.writer_violations([e for e in of_kind(events, "acknowledged") if e.details[1] in remaining], log)


def delivery_violations(scheduled, events, log):
    """Each scheduled record must arrive once, in order, and when it is due."""
    acknowledged = of_kind(scheduled, "acknowledged")
    yield from history.writer_violations([e._replace(details=(*e.details[:2], -1)) for e in acknowledged], log)
    sent_ms = {(e.client, e.details[1]): e.details[3] for e in acknowledged}
    waits_ms = {e.details[2:]: e.time - sent_ms.get(e.details[2:], 0) for e in of_kind(events, "read")}
    for record, waited_ms in waits_ms.items():
        if waited_ms < workload.DELAY_MS - 1:  # both clocks round down
            yield Violation(Anomaly.EARLY_DELIVERY, f"{record} arrived after {waited_ms} ms")
    if waits_ms and (median_ms := statistics.median_low(waits_ms.values())) > workload.DELAY_MS + MAX_MEDIAN_LATENESS_MS:
        yield Violation(Anomaly.LATE_DELIVERY, f"half of the records took {median_ms} ms or more")


def redelivery_violations(events):
    """A share group must not get a record again once its acceptance is confirmed."""
    accepted_ms = {e.details: e.time for e in reversed(of_kind(events, "accepted"))}
    for e in of_kind(events, "processed"):
        if e.time - accepted_ms.get(e.details[:2], e.time) > MAX_STALENESS_MS:
            yield Violation(Anomaly.LOST_COMMIT, f"partition {e.details[0]}: {e.client} got the accepted offset {e.details[1]} again")


def topic_violations(topic, clients, events, logs):
    own, log = events[topic], logs[topic]
    yield from history.client_violations(own, kinds=("failed",))  # a transaction may time out during a fault
    if topic == "profiles":
        yield from compaction_violations(own, log)
    elif topic == "reminders":
        yield from delivery_violations(events["reminders.scheduled"], own, log)
    elif topic == "totals":
        yield from count_violations(logs["orders"], log)
    else:
        yield from history.writer_violations(own, log)
    if topic != "totals":
        yield from origin_violations(events["reminders.scheduled"] if topic == "reminders" else own, log)
    yield from history.transaction_violations(own, log)
    yield from history.reader_violations(own, log)
    yield from redelivery_violations(own)
    for group in sorted({client.group for client in clients.values() if client.topic == topic and client.group}):
        for anomaly, text in history.group_violations([e for e in own if clients[e.client].group == group], log):
            yield Violation(anomaly, f"group {group}: {text}")


def violations(clients, events, logs):
    return [Violation(anomaly, f"{topic}: {text}") for topic in logs for anomaly, text in topic_violations(topic, clients, events, logs)]


def occasions(layout, events, logs):
    """Returns how often each check had something to examine."""
    def count(topic, kind):
        return len(of_kind(events[topic], kind))

    return {
        "acknowledged records": sum(count(topic, "acknowledged") for topic in logs),
        "records read": sum(count(topic, "read") + count(topic, "processed") for topic in logs),
        "records in transactions": count("payments", "added"),
        "aborted records": count("payments", "aborted"),
        "offset commits": count("clicks", "committed"),
        "partitions assigned to a member": count("clicks", "assigned"),
        "batches from followers": count("orders", "follower"),
        "records counted exactly once": count("totals", "read"),
        "scheduled records": count("reminders", "read"),
        "records with old timestamps": count("archive", "read"),
        "records removed by compaction": count("profiles", "acknowledged") - sum(map(len, logs["profiles"].values())),
        **({} if layout.has_old_features else {"jobs accepted": count("jobs", "accepted")}),
    }
