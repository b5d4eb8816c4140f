"""Runs the commands of the trap tests with confluent-kafka, kafka-python or aiokafka: see ../README.md."""
import contextlib
import importlib
import json
import os
import sys

library = importlib.import_module("with_" + sys.argv[1].replace("-", "_"))
senders = {}


def run(verb, value, settings):
    if verb == "names":
        return library.NAMES
    if verb == "share":
        return library.share(settings)
    if verb in ("read", "follow"):
        values = []
        with contextlib.closing(getattr(library, verb)(settings)) as records, open(settings.get("journal", os.devnull), "ab", 0) as journal:
            for received in records:
                journal.write(received + b"\n")
                values.append(received.decode())
                if values[-1] == value:
                    return values
    key = json.dumps(settings)
    if key not in senders:
        senders[key] = library.new_sender(settings)
    return senders[key](value.encode())


for line in sys.stdin:
    try:
        response = {"values": run(**json.loads(line))}
    except Exception as error:
        response = {"error": repr(error)}
    print(json.dumps(response), flush=True)
os._exit(0)  # without waiting for the producers
