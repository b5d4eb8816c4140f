"""Transcript: compares the output of Kafka's tools with golden output recorded against Apache Kafka."""
import difflib
import re

from tests.harness.checks import equal
from tests.harness.node import DATA

NOISE = r"at |\.\.\. \d+ more|Caused by:|The consumer rebalance protocol \(KIP-848\)"
GOLDEN = DATA / "golden"


class Transcript:
    """A list of commands with their output. At the end, it is compared with Apache Kafka's output (data/golden/NAME.txt)."""

    def __init__(self, world, name):
        self.world, self.name, self.lines = world, name, []

    def __enter__(self):
        return self

    def normalized(self, text):
        """Replaces everything that differs between runs: addresses, ids, times, directories."""
        text = text.replace(str(self.world.node.data), "DATA").replace(self.world.bootstrap, "BOOTSTRAP")
        text = text.replace(f"127.0.0.1:{self.world.node.port + 1}", "CONTROLLER")
        text = re.sub(r"\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b", "UUID", text)
        text = re.sub(r"(?<![A-Za-z0-9_-])(?=[A-Za-z0-9_-]*[A-Z0-9])[A-Za-z0-9_-]{22}(?![A-Za-z0-9_-])", "ID", text)
        text = re.sub(r"\b1[6-9]\d{11}\b", "TIME", text)
        text = re.sub(r"port: \d+|:{0}\b|(?<=127\.0\.0\.1 ){0}\b".format(self.world.node.port), "PORT", text)
        text = re.sub(r"\(org\.apache\.kafka[\w.$]*\)|\[\d{4}-\d\d-\d\d [\d:,]+\] ", "", text)
        # Moldau may word the reason for an invalid value differently.
        text = re.sub(r"(Invalid value \S+ for configuration \S+): .*", r"\1", text)
        text = re.sub(r"x{40,}", lambda run: f"x*{len(run.group())}", text)
        text = re.sub(r"(?<=Configs: )\S+", lambda all: ",".join(sorted(re.split(r",(?=[a-z.]+=)", all.group()))), text)
        return "\n".join(re.sub(r"[ \t]+", " ", line).strip() for line in text.splitlines())

    def run(self, tool, *args, stdin="", ordered=True, keep=None, bootstrap=True):
        """Runs a tool. `ordered=False` ignores the order of its lines. `keep` is a pattern; other lines are ignored."""
        first = ("--bootstrap-server", self.world.bootstrap) if bootstrap else ()
        result = self.world.tools.run(tool, *first, *args, stdin=stdin)
        output = self.normalized(result.out + "\n" + result.err)
        lines = [line for line in output.splitlines() if line and not re.match(NOISE, line)]
        if keep:
            lines = [line for line in lines if re.search(keep, line)]
        if not ordered:
            lines = sorted(lines)
        arguments = self.normalized(" ".join(map(str, args)))
        self.lines += [f"$ {tool} {arguments}", *lines, f"[{result.code}]", ""]
        return result

    def note(self, text):
        self.lines += [self.normalized(text), ""]

    def __exit__(self, kind, *unused):
        if kind:
            return
        path = GOLDEN / f"{self.name}.txt"
        text = "\n".join(self.lines)
        if self.world.options.record:
            GOLDEN.mkdir(exist_ok=True)
            path.write_text(text)
            return
        if text != path.read_text():
            differences = difflib.unified_diff(path.read_text().splitlines(), text.splitlines(), "Apache Kafka", self.world.target,
                                               lineterm="", n=2)
            equal("\n".join(list(differences)[:60]), "", "the output differs from Apache Kafka's")
