"""Member: a consumer group member in its own process (tests/programs/clients/group_member.py), which a test can
kill.
"""
import json
import subprocess
import sys
import threading

from tests.harness.node import PROGRAMS

PROGRAM = PROGRAMS / "clients" / "group_member.py"


class Member:
    def __init__(self, world, topic, group, commit="never", stall_seconds=0, stop_at=None, **settings):
        options = {"bootstrap": world.bootstrap, "topic": topic, "group": group, "commit": commit, "stall_seconds": stall_seconds,
                   "stop_at": stop_at,
                   "settings": {name.replace("_", "."): value for name, value in settings.items()}}
        self.events = []
        self.process = subprocess.Popen([sys.executable, str(PROGRAM), json.dumps(options)], stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, stdin=subprocess.DEVNULL, text=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line.endswith("\n"):
                self.events.append(json.loads(line))

    def events_of(self, what):
        return [e[what] for e in list(self.events) if what in e]

    def owned(self):
        """Returns the partitions that the member currently owns."""
        owned = set()
        for event in list(self.events):
            owned |= set(event.get("assigned", ()))
            owned -= set(event.get("revoked", ()))
        return sorted(owned)

    def records(self):
        return [tuple(r) for r in self.events_of("record")]

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.kill()
