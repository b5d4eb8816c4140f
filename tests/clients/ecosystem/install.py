"""Installs the suite's programs into build/programs, reusing existing installations."""
import contextlib
import os
import shutil
import subprocess
import sys

import pytest

from tests.harness.node import PROGRAMS, ROOT

INSTALLED = ROOT / "build" / "programs"
CLIENTS = PROGRAMS / "clients"


def run(command, directory):
    """Runs an installation step."""
    result = subprocess.run(list(map(str, command)), cwd=directory, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True)
    if result.returncode:
        raise AssertionError(f"cannot install: {' '.join(map(str, command))}\n{result.stdout[-2000:]}")


def once(name, steps):
    """Returns build/programs/NAME, populating it with `steps(directory)` on first use."""
    directory = INSTALLED / name
    if not directory.exists():
        partial = INSTALLED / f"{name}.{os.getpid()}"
        partial.mkdir(parents=True)
        try:
            steps(partial)
            with contextlib.suppress(OSError):  # another test won the race
                partial.rename(directory)
        finally:
            shutil.rmtree(partial, ignore_errors=True)
    return directory


def go_program(package, module, version, tags=""):
    """Builds a program that is published as a Go module, and returns its path."""
    name = package.rsplit("/", 1)[-1]

    def build(directory):
        (directory / "go.mod").write_text(f"module local\n\ngo 1.27.0\n\nrequire {module} {version}\n")
        run(["go", "build", "-mod=mod", f"-tags={tags}", "-o", name, package], directory)
    return once(f"{name}-{version}", build) / name


def go_client(name):
    """Builds the client tests/programs/clients/NAME, and returns its path."""
    run(["go", "build", "-o", INSTALLED / f"{name}-client", "."], CLIENTS / name)
    return INSTALLED / f"{name}-client"


def rust_client(name):
    """Builds the client tests/programs/clients/NAME, and returns its path."""
    if not shutil.which("cargo"):
        pytest.skip("needs Rust (https://rustup.rs)")
    run(["cargo", "build", "--locked", "--target-dir", INSTALLED / "rust"], CLIENTS / name)
    return INSTALLED / "rust" / "debug" / f"{name}-client"


def node_client(name, version):
    """Installs the dependencies of tests/programs/clients/NAME, and returns the client's path."""
    def install(directory):
        shutil.copytree(CLIENTS / name, directory, dirs_exist_ok=True)
        run(["npm", "ci", "--no-audit", "--no-fund"], directory)
    return once(f"{name}-{version}", install) / "client.js"


def unpacked(name, *packages):
    """Unpacks Debian packages that conflict with installed packages, and returns the directory."""
    def steps(directory):
        run(["apt-get", "download", *packages], directory)
        for package in directory.glob("*.deb"):
            run(["dpkg-deb", "--extract", package, directory], directory)
    return once(name, steps)


def conda_program(name, version):
    """Installs a program from conda-forge, and returns its bin directory."""
    if not shutil.which("micromamba"):
        pytest.skip("needs micromamba (https://mamba.readthedocs.io)")
    create = ["micromamba", "create", "-yq", "--override-channels", "-c", "conda-forge", f"{name}={version}", "-p"]
    return once(f"{name}-{version}", lambda directory: run([*create, directory], directory)) / "bin"


def python_packages(*requirements, python=sys.executable):
    """Returns a PYTHONPATH directory that contains these packages."""
    pip = [python, "-m", "pip", "install", "-q", "--target"]
    return once(requirements[0].replace("==", "-"), lambda directory: run([*pip, directory, *requirements], directory))
