"""Moldau for Python test suites: the program, and a throwaway cluster. See docs/testing.md."""
import os
import pathlib
import subprocess
import sys

PROGRAM = pathlib.Path(__file__).with_name("moldau")


class Error(Exception):
    """The program has failed; the message is what it printed."""


class Cluster:
    """Runs `moldau dev` until close(), or until this process ends. The constructor returns once the cluster is ready.

    `topics` are such as "orders:6", and `settings` are node settings by name. Node ids start at 1.
    """

    def __init__(self, nodes=1, topics=(), settings=None, console=False):
        arguments = [f"--nodes={nodes}", *(f"--topic={topic}" for topic in ([topics] if isinstance(topics, str) else topics)),
                     *(f"--override={name}={str(value).lower() if isinstance(value, bool) else value}" for name, value in (settings or {}).items())]
        self._process = subprocess.Popen([PROGRAM, "dev", *arguments, *["--console"] * console], stdout=subprocess.PIPE, text=True)
        self.bootstrap_servers = self._process.stdout.readline().strip()
        self.console_url = self._process.stdout.readline().strip() if console else None
        if not self.bootstrap_servers:
            self.close()
            raise Error(f"moldau dev has exited with code {self._process.returncode}; its standard error says why")

    def run(self, *arguments, stdin=""):
        """Runs a command against the cluster, such as run("topic", "list"), and returns its output."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("MOLDAU_")}
        result = subprocess.run([PROGRAM, "-b", self.bootstrap_servers, *map(str, arguments)], input=stdin, capture_output=True, text=True,
                                env=environment)
        if result.returncode:
            raise Error(result.stderr.strip())
        return result.stdout

    def stop(self, node):
        self.run("fault", "stop", node)

    def kill(self, node):
        self.run("fault", "kill", node)

    def start(self, node):
        self.run("fault", "start", node)

    def move_leader(self, topic, partition=None, to=None):
        """Without a partition, moves all leaders of the topic."""
        self.run("fault", "move-leader", topic if partition is None else f"{topic}:{partition}", *([f"--to={to}"] if to else []))

    def delay(self, api, seconds, count=1, node=None):
        """Like the next two, affects the next `count` requests of an API such as "Produce"; with None, all until clear()."""
        self._respond("delay", [api, f"{round(seconds * 1000)}ms"], count, node)

    def lose(self, api, count=1, node=None):
        self._respond("lose", [api], count, node)

    def error(self, api, name, count=1, node=None):
        self._respond("error", [api, name], count, node)

    def clear(self):
        self.run("fault", "clear")

    def _respond(self, verb, arguments, count, node):
        self.run("fault", verb, *arguments, "--always" if count is None else f"--count={count}", *([f"--node={node}"] if node else []))

    def close(self):
        with self._process:
            self._process.terminate()

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.close()


def main():
    """The `moldau` command."""
    os.execv(PROGRAM, ["moldau", *sys.argv[1:]])
