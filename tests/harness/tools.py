"""Apache Kafka's command-line tools and our Java clients, run one after another in one JVM (see programs/clients/java/ToolServer.java)."""
import json
import os
import pathlib
import select
import subprocess

from tests.harness import apache_kafka
from tests.harness.checks import TIMEOUT

CLASSES = pathlib.Path(__file__).resolve().parents[2] / "build" / "clients" / "java"

JVM = ("-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


class ToolResult:
    def __init__(self, command, code, out, err):
        self.command, self.code, self.out, self.err = command, code, out, err

    def ok(self):
        """Returns the output. Raises an AssertionError if the tool failed."""
        if self.code:
            raise AssertionError(f"{self.command} exited with code {self.code}:\n{self.out}\n{self.err}"[:3000])
        return self.out


class Tools:
    def __init__(self, version=apache_kafka.VERSION, jvm=(), environment=None):
        self.version, self.jvm, self.environment = version, (*JVM, *jvm), environment
        self.process = None

    def start(self):
        """Restarts a JVM from before volume.py made a mount namespace, because it would not see the volumes."""
        if self.process is None or self.process.poll() is not None or not os.path.samefile(f"/proc/{self.process.pid}/ns/mnt", "/proc/self/ns/mnt"):
            self.close()
            command = apache_kafka.java("ToolServer", jvm=self.jvm, level="ERROR", classpath=[CLASSES], version=self.version)
            self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=subprocess.DEVNULL, env=self.environment)

    def run(self, main, *args, stdin=""):
        self.start()
        main_class = apache_kafka.tool_class(main, self.version)
        try:
            self.process.stdin.write(json.dumps({"main": main_class, "args": [str(a) for a in args], "stdin": stdin}) + "\n")
            self.process.stdin.flush()
            ready, _, _ = select.select([self.process.stdout], [], [], 2 * TIMEOUT)
            line = self.process.stdout.readline() if ready else ""
        except BrokenPipeError:
            line = ""
        if not line:
            self.process.kill()
            self.process = None
            raise AssertionError(f"the tool JVM crashed or timed out in {main} {' '.join(map(str, args))}")
        response = json.loads(line)
        return ToolResult(" ".join([main, *map(str, args)]), response["exit"], response["out"], response["err"])

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None
