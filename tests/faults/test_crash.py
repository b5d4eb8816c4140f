#!/usr/bin/env python3
"""Kills a node repeatedly under load. No acknowledged record may be lost, duplicated or out of order.

Three idempotent producers (acks=all) write to several partitions, and a consumer group commits what it reads. After each restart, every acknowledged
record must be at its offset, each producer's records must be there once and in order, and the group must have its acknowledged offsets. At the end,
kafka-dump-log must find no fault in the files. Ends with `crash: N passed, N failed`, counting rounds.
"""
import argparse
import pathlib
import random
import shutil
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import runner  # noqa: E402

TOPIC, GROUP = "crash", "crash-group"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--target", choices=("moldau", "kafka"), default="moldau")
    parser.add_argument("--rounds", type=int, default=50)
    parser.add_argument("--partitions", type=int, default=6)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--port", type=int, default=30100)
    parser.add_argument("--shards", type=int)
    parser.add_argument("--keep", action="store_true", help="keep the node's folder")
    given = parser.parse_args()
    runner.use_client_environment()

    from crash.ledger import Ledger
    from crash.load import Load
    from crash.reading import compare, offset_faults
    from harness.clients import Record, Librdkafka
    from harness.log_files import faults_in_files
    from harness.node import Node
    from harness.tools import Tools
    from confluent_kafka.admin import AdminClient, NewTopic

    folder = tempfile.mkdtemp(prefix="moldau-crash-")
    node = Node(given.target, folder, given.port, {"log.segment.bytes": "1048576"}, shards=given.shards)
    tools = Tools()
    ledger, chance = Ledger(), random.Random(given.seed)
    positions = {p: 0 for p in range(given.partitions)}
    passed = failed = 0
    load = None

    def account(what, faults):
        nonlocal passed, failed
        passed, failed = passed + (not faults), failed + bool(faults)
        if faults:
            print(f"FAILED  {what}: {len(faults)} faults")
            print("".join(f"    {fault}\n" for fault in faults[:10]), end="", flush=True)

    started = time.monotonic()
    try:
        node.start()
        admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic(TOPIC, given.partitions, 1)])[TOPIC].result(20)
        load = Load(node.bootstrap, TOPIC, GROUP, given.partitions, ledger, given.seed)
        load.start()
        longest_start = 0
        for number in range(1, given.rounds + 1):
            # A kill before the first acknowledgement would test nothing, so wait for one, however slow the machine.
            records, commits = ledger.acknowledged_count(), load.commits
            runner.eventually(lambda: ledger.acknowledged_count() > records, f"round {number}: an acknowledged record")
            if number % 5 == 0:
                runner.eventually(lambda: load.commits > commits, f"round {number}: an acknowledged commit")
            time.sleep(chance.uniform(0.05, 2.5 if given.target == "kafka" else 1.0))
            node.kill()
            acknowledged_commits = dict(load.committed)
            longest_start = max(longest_start, node.start())
            faults = compare(node, TOPIC, ledger, given.partitions, positions)
            faults += offset_faults(node, TOPIC, GROUP, given.partitions, acknowledged_commits, load)
            account(f"round {number}", faults + load.faults)
            load.faults.clear()
            if failed >= 5:
                break
        acknowledged = f"{ledger.acknowledged_count()} records and {load.commits} commits acknowledged"
        load.stop()
        load_faults = load.faults
        everything = compare(node, TOPIC, ledger, given.partitions, positions) + ledger.unread()
        account("after the load ended, every record is there", everything + load_faults)
        node.stop()
        account("kafka-dump-log", faults_in_files(tools, node.data))
        node.start()
        positions = {p: 0 for p in range(given.partitions)}
        account("after an orderly restart, all is read again",
                compare(node, TOPIC, ledger, given.partitions, positions) + offset_faults(node, TOPIC, GROUP, given.partitions, dict(load.committed), load))
        Librdkafka().produce(node.bootstrap, TOPIC, [Record(None, b"9:0:")], idempotent=True)
        print(f"{given.rounds} kills, {acknowledged}, slowest start {longest_start:.2f} s, "
              f"{time.monotonic() - started:.0f} s in all, seed {given.seed}")
    except Exception as error:
        account("the run", [f"{type(error).__name__}: {error}"])
    finally:
        if load:
            load.stopping.set()
        node.kill()
        tools.close()
        if failed or given.keep:
            print(f"the node's folder: {folder}")
        else:
            shutil.rmtree(folder)
    print(f"crash: {passed} passed, {failed} failed", flush=True)
    import os
    os._exit(1 if failed else 0)  # librdkafka's threads would wait for the stopped node


if __name__ == "__main__":
    main()
