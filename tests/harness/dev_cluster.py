"""Runs `moldau dev`, for tests that need its faults."""
import subprocess

from tests.harness.checks import check
from tests.harness.command import moldau
from tests.harness.node import moldau_binary


class DevCluster:
    def __init__(self, *arguments):
        self.process = subprocess.Popen([moldau_binary(), "dev", *arguments], stdout=subprocess.PIPE, text=True)
        self.bootstrap = self.process.stdout.readline().strip()
        check(self.bootstrap, f"moldau dev {arguments} has printed no address")

    def fault(self, arguments, code=0):
        return moldau(self, f"fault {arguments}", code=code)

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        with self.process:
            self.process.terminate()
