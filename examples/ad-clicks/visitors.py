#!/usr/bin/env python3
"""Produces two days of historical clicks to the topic `clicks`, then live clicks until SIGTERM. One in ten is late.

usage: visitors.py KAFKA SUMS

Writes the expected totals to the file SUMS: one "MINUTE AD CENTS" line per minute and ad.
"""
import collections
import json
import random
import signal
import sys
import threading
import time

from confluent_kafka import Producer

random.seed(1)  # the same records each time
TWO_DAYS = 2 * 24 * 3600


def main():
    kafka, sums = sys.argv[1:]
    producer = Producer({"bootstrap.servers": kafka, "linger.ms": 50})
    expected = collections.Counter()
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())

    def click(arrived):
        clicked = int(arrived) - (random.randrange(600) if random.random() < 0.1 else 0)
        ad, cents = f"ad-{random.randrange(20)}", random.randrange(5, 50)
        producer.produce("clicks", json.dumps({"clicked": clicked, "cents": cents}), ad, timestamp=int(arrived * 1000))
        producer.poll(0)
        expected[clicked // 60 * 60, ad] += cents

    now = time.time()
    for number in range(50000):
        click(now - TWO_DAYS + number * TWO_DAYS / 50000)
        if number % 1000 == 0:  # about an hour of clicks; a batch cannot span segments
            producer.flush()
    while not stopping.is_set():  # wait() takes a lock that the signal handler needs
        click(time.time())
        time.sleep(0.001)
    producer.flush()
    with open(sums, "w") as file:
        file.writelines(f"{minute} {ad} {cents}\n" for (minute, ad), cents in expected.items())


if __name__ == "__main__":
    main()
