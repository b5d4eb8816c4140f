"""Installs the programs of the suite into build/programs. What is there already stays."""
import contextlib
import os
import shutil
import subprocess
import sys

import pytest

from tests.harness.node import PROGRAMS, ROOT

INSTALLED = ROOT / "build" / "programs"
CLIENTS = PROGRAMS / "clients"
GO = ROOT / "tools" / "go"


def run(command, folder):
    """Runs a step of an installation."""
    done = subprocess.run(list(map(str, command)), cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise AssertionError(f"cannot install: {' '.join(map(str, command))}\n{done.stdout[-2000:]}")


def once(name, steps):
    """Returns the folder build/programs/NAME, which `steps(folder)` has filled."""
    folder = INSTALLED / name
    if not folder.exists():
        partial = INSTALLED / f"{name}.{os.getpid()}"
        partial.mkdir(parents=True)
        try:
            steps(partial)
            with contextlib.suppress(OSError):  # another case was faster
                partial.rename(folder)
        finally:
            shutil.rmtree(partial, ignore_errors=True)
    return folder


def go_program(package, module, version, tags=""):
    """Builds a program that is published as a Go module, and returns its path."""
    name = package.rsplit("/", 1)[-1]

    def build(folder):
        (folder / "go.mod").write_text(f"module local\n\ngo 1.26.0\n\nrequire {module} {version}\n")
        run([GO, "build", "-mod=mod", f"-tags={tags}", "-o", name, package], folder)
    return once(f"{name}-{version}", build) / name


def go_client(name):
    """Builds the client tests/programs/clients/NAME, and returns its path."""
    run([GO, "build", "-o", INSTALLED / f"{name}-client", "."], CLIENTS / name)
    return INSTALLED / f"{name}-client"


def rust_client(name):
    """Builds the client tests/programs/clients/NAME, and returns its path."""
    if not shutil.which("cargo"):
        pytest.skip("needs Rust (https://rustup.rs)")
    run(["cargo", "build", "--locked", "--target-dir", INSTALLED / "rust"], CLIENTS / name)
    return INSTALLED / "rust" / "debug" / f"{name}-client"


def node_client(name, version):
    """Installs what the client tests/programs/clients/NAME needs, and returns the path of its program."""
    def install(folder):
        shutil.copytree(CLIENTS / name, folder, dirs_exist_ok=True)
        run(["npm", "ci", "--no-audit", "--no-fund"], folder)
    return once(f"{name}-{version}", install) / "client.js"


def on_path(name, version):
    """Returns the path of a program that has no package which the suite could install."""
    if not shutil.which(name):
        pytest.skip(f"needs {name} {version} on the PATH")
    return shutil.which(name)


def unpacked(name, *packages):
    """Unpacks Debian packages that cannot be installed beside others, and returns the folder."""
    def steps(folder):
        run(["apt-get", "download", *packages], folder)
        for package in folder.glob("*.deb"):
            run(["dpkg-deb", "--extract", package, folder], folder)
    return once(name, steps)


def conda_program(name, version):
    """Installs a program that Debian has only in an old version, and returns its folder of programs."""
    if not shutil.which("micromamba"):
        pytest.skip("needs micromamba (https://mamba.readthedocs.io)")
    create = ["micromamba", "create", "-yq", "--override-channels", "-c", "conda-forge", f"{name}={version}", "-p"]
    return once(f"{name}-{version}", lambda folder: run([*create, folder], folder)) / "bin"


def python_packages(*requirements):
    """Returns a folder for PYTHONPATH that has these packages."""
    pip = [sys.executable, "-m", "pip", "install", "-q", "--target"]
    return once(requirements[0].replace("==", "-"), lambda folder: run([*pip, folder, *requirements], folder))
