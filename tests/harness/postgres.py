"""Postgres: an empty PostgreSQL server, from Debian's package."""
import os
import pathlib
import shutil
import signal
import subprocess

from tests.harness.checks import TIMEOUT, eventually


class Postgres:
    """Its database `postgres` belongs to the user `me`, who needs no password."""

    def __init__(self, folder, port, **settings):
        self.folder, self.port, self.process = pathlib.Path(folder), port, None
        self.settings = {"listen_addresses": "127.0.0.1", "port": port, "unix_socket_directories": "", "fsync": "off",
                         **settings}

    def __enter__(self):
        programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"))
        self.folder.mkdir()
        as_user = {}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            as_user = {"user": "postgres", "group": "postgres", "extra_groups": []}
            self.folder.parent.chmod(0o711)
            shutil.chown(self.folder, "postgres")
        subprocess.run([programs / "initdb", "--no-sync", "-D", self.folder / "data", "-U", "me", "-A", "trust"],
                       check=True, stdout=subprocess.DEVNULL, cwd="/", **as_user)
        options = [part for name, value in self.settings.items() for part in ("-c", f"{name}={value}")]
        with open(self.folder / "said.log", "wb") as log:
            self.process = subprocess.Popen([programs / "postgres", "-D", self.folder / "data", *options], cwd="/",
                                            stdout=log, stderr=log, **as_user)
        eventually(lambda: self.psql("SELECT 1").returncode == 0, "PostgreSQL answers")
        return self

    def __exit__(self, *unused):
        self.process.send_signal(signal.SIGQUIT)  # at once, without a checkpoint
        self.process.wait(TIMEOUT)

    def psql(self, statement):
        return subprocess.run(["psql", "-qtA", "-h", "127.0.0.1", "-p", str(self.port), "-U", "me", "-c", statement,
                               "postgres"], capture_output=True, text=True)

    def sql(self, statement):
        """Returns the answer as lines with `|` between the columns."""
        done = self.psql(statement)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()
