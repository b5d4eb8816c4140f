"""Runs the eight client libraries, each in a process of its own (see tests/programs/clients/traps/README.md)."""
import concurrent.futures
import json
import os
import re
import select
import subprocess
import sys

from tests.clients.traps import table
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.clients import BUILT

INSTALLED = BUILT / "traps"
GO_PACKAGES = {"franz-go": "github.com/twmb/franz-go/pkg/kgo", "sarama": "github.com/IBM/sarama", "kafka-go": "github.com/segmentio/kafka-go"}
COMMANDS = {
    **dict.fromkeys(GO_PACKAGES, [INSTALLED / "go"]),
    **dict.fromkeys(["KafkaJS", "@platformatic/kafka"], ["node", INSTALLED / "node" / "main.js"]),
    **dict.fromkeys(["confluent-kafka", "kafka-python", "aiokafka"], [sys.executable, table.PROGRAMS / "python" / "main.py"]),
}


class Library:
    """A client process. `topic` is its name in a form that is also valid as a topic, a user and a client id."""

    def __init__(self, world, name, command=None):
        self.name, self.topic, self.world, self.process = name, re.sub(r"\W+", "-", name).strip("-"), world, None
        self.command = command or COMMANDS[name]

    def request(self, verb, value="", **settings):
        """Sends a command without waiting for its response."""
        if self.process is None:
            log = self.world.enter_context(open(self.world.directory / f"{self.topic}.log", "ab"))
            self.process = subprocess.Popen([*self.command, self.name], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                            text=True, env=os.environ | {"PYTHONPATH": str(INSTALLED / "python")})
            self.world.callback(self.stop)
        settings = {"bootstrap": self.world.bootstrap, "topic": self.topic} | settings
        print(json.dumps({"verb": verb, "value": value, "settings": settings}), file=self.process.stdin, flush=True)

    def response(self, seconds=TIMEOUT):
        """Returns the next response, or None if there is none within `seconds`."""
        if not select.select([self.process.stdout], [], [], seconds)[0]:
            return None
        line = self.process.stdout.readline()
        check(line, f"{self.name} has exited; see {self.topic}.log")
        return json.loads(line)

    def attempt(self, verb, value="", **settings):
        """Runs a command, and returns its response."""
        self.request(verb, value, **settings)
        response = self.response()
        check(response is not None, f"{self.name} did not finish {verb} within {TIMEOUT} s")
        return response

    def error_of(self, verb, value="", **settings):
        return self.attempt(verb, value, **settings).get("error")

    def run(self, verb, value="", **settings):
        """Runs a command that must succeed, and returns its values."""
        response = self.attempt(verb, value, **settings)
        equal(response.get("error"), None, f"the error of {verb} in {self.name}")
        return response["values"]

    def exported_names(self):
        if self.name not in GO_PACKAGES:
            return " ".join(self.run("names"))
        return (INSTALLED / f"{self.name}.api").read_text()

    def stop(self):
        if self.process:
            with self.process as process:
                process.kill()
            self.process = None


def for_each(libraries, function):
    """Calls `function` for all libraries concurrently. Returns the results by name."""
    with concurrent.futures.ThreadPoolExecutor(len(libraries)) as pool:
        return dict(zip(libraries, pool.map(function, libraries.values())))


def expect(trap, observed):
    """Checks that the table's row lists exactly the clients whose value in `observed` is true."""
    equal(sorted(name for name, is_affected in observed.items() if is_affected), sorted(table.affected(trap)),
          f"the clients with the trap '{trap}' ({observed})")
