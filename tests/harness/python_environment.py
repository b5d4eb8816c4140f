"""Lets programs outside pytest, such as benchmarks, use the client libraries installed for the tests."""
import os
import pathlib
import subprocess
import sys

from tests.harness.node import ROOT


def use_client_environment():
    """Installs the clients if necessary, and restarts the program in their Python environment."""
    environment = ROOT / "build" / "clients" / "python"
    if pathlib.Path(sys.prefix) != environment:
        subprocess.run([ROOT / "tests" / "install", "python", "java", "node", "go"], check=True)
        os.execv(environment / "bin" / "python", [str(environment / "bin" / "python"), *sys.argv])
