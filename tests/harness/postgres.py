"""Postgres: an empty PostgreSQL server, from Debian's package."""
import os
import pathlib
import shutil
import signal
import subprocess

from tests.harness.checks import TIMEOUT, eventually


class Postgres:
    """A context manager that runs the server. The database `postgres` belongs to the user `me`, who needs no
    password.
    """

    def __init__(self, directory, port, **settings):
        self.directory, self.port, self.process = pathlib.Path(directory), port, None
        self.settings = {"listen_addresses": "127.0.0.1", "port": port, "unix_socket_directories": "", "fsync": "off",
                         **settings}

    def __enter__(self):
        programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"))
        self.directory.mkdir()
        as_user = {}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            as_user = {"user": "postgres", "group": "postgres", "extra_groups": []}
            self.directory.parent.chmod(0o711)
            shutil.chown(self.directory, "postgres")
        subprocess.run([programs / "initdb", "--no-sync", "-D", self.directory / "data", "-U", "me", "-A", "trust"],
                       check=True, stdout=subprocess.DEVNULL, cwd="/", **as_user)
        options = [part for name, value in self.settings.items() for part in ("-c", f"{name}={value}")]
        with open(self.directory / "output.log", "wb") as log:
            self.process = subprocess.Popen([programs / "postgres", "-D", self.directory / "data", *options], cwd="/",
                                            stdout=log, stderr=log, **as_user)
        eventually(lambda: self.psql("SELECT 1").returncode == 0, "PostgreSQL responds")
        return self

    def __exit__(self, *unused):
        self.process.send_signal(signal.SIGQUIT)  # immediate shutdown, without a checkpoint
        self.process.wait(TIMEOUT)

    def psql(self, statement):
        return subprocess.run(["psql", "-qtA", "-h", "127.0.0.1", "-p", str(self.port), "-U", "me", "-c", statement,
                               "postgres"], capture_output=True, text=True)

    def sql(self, statement):
        """Returns the result rows, with `|` between columns."""
        result = self.psql(statement)
        assert result.returncode == 0, result.stderr
        return result.stdout.splitlines()
