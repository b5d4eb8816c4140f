"""Benchmarks measure the packaged program, because the dev build is only partly optimized."""
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
BUILD = ROOT / "build" / "package"


def build(*targets):
    """Builds the program and these targets. The harness then starts that program, unless MOLDAU_BINARY names another."""
    subprocess.run([ROOT / "dev", "install", "build", "unit"], check=True, stdout=sys.stderr)
    subprocess.run([ROOT / "dev", "compile", "package", "moldau", *targets], check=True, stdout=sys.stderr)
    subprocess.run([os.environ.setdefault("MOLDAU_BINARY", str(BUILD / "moldau")), "--version"], check=True, stdout=sys.stderr)
