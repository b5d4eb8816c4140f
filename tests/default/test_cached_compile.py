"""Tests tools/cached_compile, invoked through cmake/ccache.cmake, on a small project whose header is edited during a build."""
import shutil
import subprocess

import pytest

from tests.harness.node import ROOT

FILES = {
    "CMakeLists.txt": """cmake_minimum_required(VERSION 3.25)
project(small CXX)
include(cmake/ccache.cmake)
add_executable(program main.cc)
""",
    "main.cc": '#include "value.h"\nint main() { return value; }\n',
    "value.h": "const int value = 1;\n",
}

# A compiler wrapper that runs the project's after_STEP hook once. The sleep exceeds the granularity of file timestamps.
COMPILER = """#!/usr/bin/env bash
clang++-22 "$@" || exit
[[ "$* " == *"main.cc "* ]] || exit 0
[[ " $* " == *" -E "* ]] && step=preprocessing || step=compiling
cd .. && echo $step >>steps
if [[ -f after_$step ]]; then mv after_$step hook && sleep 0.05 && . ./hook; fi
"""
EDIT = "echo 'const int value = 2;' >value.h"


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """Returns a function that creates and configures a copy of the project. All copies share a fresh cache."""
    monkeypatch.setenv("CCACHE_DIR", str(tmp_path / "cache"))
    compiler = tmp_path / "clang++"
    compiler.write_text(COMPILER)
    compiler.chmod(0o755)

    def make(name, **hooks):
        project = tmp_path / name
        for directory in ("cmake", "tools"):
            shutil.copytree(ROOT / directory, project / directory, ignore=shutil.ignore_patterns("__pycache__"))
        for file, text in (FILES | hooks).items():
            (project / file).write_text(text)
        subprocess.run(["cmake", "-G", "Ninja", "-B", "build", f"-DCMAKE_CXX_COMPILER={compiler}",
                        "-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"], cwd=project, check=True)
        return project
    return make


def build_and_run(project):
    subprocess.run(["ninja", "-C", project / "build"], check=True)
    return subprocess.run([project / "build" / "program"]).returncode


def test_clones_share_objects(clone):
    first, second = clone("first"), clone("second")
    (second / "steps").touch()  # a direct cache hit does not run the compiler
    assert build_and_run(first) == build_and_run(second) == 1
    assert (first / "steps").read_text().count("compiling") == 1
    assert "compiling" not in (second / "steps").read_text()


@pytest.mark.parametrize("hooks", [
    {"after_preprocessing": EDIT},
    {"after_preprocessing": f"{EDIT}; touch -d yesterday value.h"},
    {"after_preprocessing": f"mv value.h old.h; {EDIT}", "after_compiling": "mv old.h value.h"},
    {"after_preprocessing": EDIT, "after_compiling": "rm value.h"},
], ids=["edited", "backdated", "restored", "deleted"])
def test_edit_does_not_affect_another_clone(clone, hooks):
    edited = clone("edited clone", **hooks)
    subprocess.run(["ninja", "-C", edited / "build"])
    assert not list(edited.glob("after_*"))
    assert build_and_run(clone("clean")) == 1


def test_edit_during_compilation_takes_effect(clone):
    assert build_and_run(clone("edited", after_compiling=EDIT)) == 2


def test_edit_during_cache_hit_takes_effect(clone, monkeypatch):
    monkeypatch.setenv("CCACHE_NODIRECT", "1")  # as in a unity build, whose sources contain the clone's path
    build_and_run(clone("first"))
    assert build_and_run(clone("edited", after_preprocessing=EDIT)) == 2


@pytest.mark.parametrize("hooks, message", [
    ({"after_preprocessing": "echo 'int other;' >value.h"}, "undeclared identifier 'value'"),
    ({"after_compiling": "touch value.h; cp hook after_compiling"}, "Rebuild once"),
], ids=["compiler_error", "endless_edits"])
def test_build_fails(clone, capfd, hooks, message):
    assert subprocess.run(["ninja", "-C", clone("edited", **hooks) / "build"]).returncode != 0
    assert capfd.readouterr().out.count(message) == 1
