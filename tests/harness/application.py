"""Application: a program that a test starts, and may kill and start again."""
import contextlib
import os
import pathlib
import signal
import subprocess

from tests.harness import apache_kafka, maven
from tests.harness.checks import TIMEOUT, check, eventually

INSTALLED = pathlib.Path(__file__).resolve().parents[2] / "build" / "programs"
OPEN_TO_REFLECTION = ("--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.util=ALL-UNNAMED")


class Application:
    """Its folder keeps the output of all starts in `said.log`."""

    def __init__(self, folder, name, command, environment=None):
        self.folder, self.name, self.command, self.process = pathlib.Path(folder), name, command, None
        self.environment = {**os.environ, **(environment or {})}
        self.folder.mkdir(exist_ok=True)

    def start(self, *args):
        with open(self.folder / "said.log", "ab") as log:
            self.process = subprocess.Popen([*map(str, self.command), *map(str, args)], cwd=self.folder,
                                            env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)

    def kill(self):
        self.end(signal.SIGKILL)

    def stop(self):
        self.end(signal.SIGTERM)

    def end(self, sig):
        """Signals the program and those that it has started. Fails if it has already ended by itself."""
        if self.process is None:
            return
        process, self.process = self.process, None
        ended = process.poll()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, sig)
        process.wait(TIMEOUT)
        check(ended is None, f"{self.name} ended with code {ended}:\n{self.said()}")

    def expect(self, question, what, seconds=TIMEOUT):
        """Waits like eventually() while the program runs. A failure tells its last output."""
        def ask():
            check(self.process.poll() is None, f"{self.name} has ended")
            return question()
        try:
            return eventually(ask, what, seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.said()}") from None

    def said(self, lines=40):
        return "\n".join((self.folder / "said.log").read_text(errors="replace").splitlines()[-lines:])

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class JavaApplication(Application):
    def __init__(self, folder, main, *artifacts, logger=(maven.LOG4J,)):
        """`main` is a class in one of the artifacts (group:name:version), or a source's path, which is compiled."""
        jars = INSTALLED / "-".join(artifacts[0].split(":")[1:])
        maven.download(jars, *artifacts, *logger)
        folder = pathlib.Path(folder)
        folder.mkdir()
        if isinstance(main, pathlib.Path):
            subprocess.run(["javac", "-parameters", "-d", folder, "-cp", f"{jars}/lib/*", main], check=True)
            main = main.stem
        super().__init__(folder, main, apache_kafka.java_command(main, classpath=[folder, jars / "lib" / "*"],
                                                                 jvm=(*apache_kafka.SMALL_JVM, *OPEN_TO_REFLECTION)))
