"""Moves the leadership of partitions, by elections and by each way in which a leader can end."""
import random
import time

from tests.harness.checks import check, settle
from tests.harness.requests import error_of_list_offsets


def others_lead(cluster, topic, broker):
    settle(lambda: [f"{topic}-{p}: {state}" for p, state in cluster.look().topics[topic].items()
                    if state.leader in (-1, broker.number)])


def stopped(cluster, topic, leader):
    """A controlled shutdown hands the leadership over first."""
    leader.stop()
    others_lead(cluster, topic, leader)


def killed(cluster, topic, leader):
    leader.kill()
    others_lead(cluster, topic, leader)


def wiped(cluster, topic, leader):
    leader.kill()
    leader.wipe()
    others_lead(cluster, topic, leader)


def frozen(cluster, topic, leader):
    """A leader that wakes up after its successor took over must not answer clients that know the successor."""
    leader.freeze()
    others_lead(cluster, topic, leader)
    epochs = {p: s.epoch for p, s in cluster.look().topics[topic].items()}
    leader.thaw()
    for partition, epoch in epochs.items():
        error = error_of_list_offsets(leader.port, topic, partition, epoch)
        check(error, f"{leader} answers for partition {partition} as if it led")


def move_leaders(cluster, topic, rounds):
    """Moves the leadership of all partitions twenty times a round: three elections before each way to end a leader."""
    ends = [(stopped, cluster.guest), (killed, cluster.guest), (frozen, cluster.guest), (wiped, cluster.guest),
            (killed, cluster.brokers[0])]
    for _ in range(rounds):
        for end, leader in ends:
            other = next(b for b in cluster.brokers if b is not leader)
            for broker in (leader, other, leader):
                cluster.lead(topic, broker)
                time.sleep(0.3)
            end(cluster, topic, leader)
            cluster.make_whole()
        random.shuffle(ends)
