"""Moves partition leadership, both by preferred leader elections and by stopping, killing, freezing or wiping the
leader.
"""
import random
import time

from tests.harness.checks import check, settle
from tests.harness.requests import list_offsets_error


def await_failover(cluster, topic, broker):
    settle(lambda: [f"{topic}-{p}: {state}" for p, state in cluster.metadata().topics[topic].items()
                    if state.leader in (-1, broker.number)])


def stopped(cluster, topic, leader):
    """A controlled shutdown transfers leadership first."""
    leader.stop()
    await_failover(cluster, topic, leader)


def killed(cluster, topic, leader):
    leader.kill()
    await_failover(cluster, topic, leader)


def wiped(cluster, topic, leader):
    leader.kill()
    leader.wipe()
    await_failover(cluster, topic, leader)


def frozen(cluster, topic, leader):
    """A zombie leader that resumes after being replaced must reject requests that carry the new leader epoch
    (KIP-320).
    """
    leader.freeze()
    await_failover(cluster, topic, leader)
    epochs = {p: s.epoch for p, s in cluster.metadata().topics[topic].items()}
    leader.thaw()
    for partition, epoch in epochs.items():
        error = list_offsets_error(leader.port, topic, partition, epoch)
        check(error, f"{leader} still responds as the leader of partition {partition}")


def move_leaders(cluster, topic, rounds):
    """Moves the leadership of all partitions twenty times per round: three elections before each of five leader
    failures.
    """
    failures = [(stopped, cluster.broker_under_test), (killed, cluster.broker_under_test), (frozen, cluster.broker_under_test), (wiped, cluster.broker_under_test),
                (killed, cluster.brokers[0])]
    for _ in range(rounds):
        for fail, leader in failures:
            other = next(b for b in cluster.brokers if b is not leader)
            for broker in (leader, other, leader):
                cluster.move_leadership_to(topic, broker)
                time.sleep(0.3)
            fail(cluster, topic, leader)
            cluster.ensure_healthy()
        random.shuffle(failures)
