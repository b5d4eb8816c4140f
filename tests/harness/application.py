"""Application: a program that a test starts, and may kill and restart."""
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
    """A restartable child process. The output of all runs is appended to `output.log` in the application's
    directory.
    """

    def __init__(self, directory, name, command, environment=None):
        self.directory, self.name, self.command, self.process = pathlib.Path(directory), name, command, None
        self.environment = {**os.environ, **(environment or {})}
        self.directory.mkdir(exist_ok=True)

    def start(self, *args):
        with open(self.directory / "output.log", "ab") as log:
            self.process = subprocess.Popen([*map(str, self.command), *map(str, args)], cwd=self.directory,
                                            env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            start_new_session=True)

    def kill(self):
        self.end(signal.SIGKILL)

    def stop(self):
        self.end(signal.SIGTERM)

    def end(self, sig):
        """Signals the program's process group. Fails if the program has already exited."""
        if self.process is None:
            return
        process, self.process = self.process, None
        exit_code = process.poll()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, sig)
        process.wait(TIMEOUT)
        check(exit_code is None, f"{self.name} exited with code {exit_code}:\n{self.output()}")

    def expect(self, condition, what, seconds=TIMEOUT):
        """Like eventually(), but also fails if the program exits. Failures include its latest output."""
        def poll_condition():
            check(self.process.poll() is None, f"{self.name} exited")
            return condition()
        try:
            return eventually(poll_condition, what, seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.output()}") from None

    def output(self, lines=40):
        return "\n".join((self.directory / "output.log").read_text(errors="replace").splitlines()[-lines:])

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class JavaApplication(Application):
    def __init__(self, directory, main, *artifacts, logger=(maven.LOG4J,)):
        """`main` is a class in one of the artifacts (group:name:version), or the path of a source file to compile."""
        jars = INSTALLED / "-".join(artifacts[0].split(":")[1:])
        maven.download(jars, *artifacts, *logger)
        directory = pathlib.Path(directory)
        directory.mkdir()
        if isinstance(main, pathlib.Path):
            subprocess.run(["javac", "-parameters", "-d", directory, "-cp", f"{jars}/lib/*", main], check=True)
            main = main.stem
        super().__init__(directory, main, apache_kafka.java_command(main, classpath=[directory, jars / "lib" / "*"],
                                                                    jvm=(*apache_kafka.SMALL_JVM, *OPEN_TO_REFLECTION)))
