#!/usr/bin/env python3
"""Activates each mutant (planted fault) in tests/mutants/list, and checks that the suite named there finds it.

usage: tests/mutants/run [--seeds N] [MUTANT...]     (default: all; --seeds overrides the limits in the list)
       tests/mutants/run --build                     (builds the programs and runs nothing)

A mutant passes if its suite fails with it and passes without it. The list and the sources must contain the same mutants.
Ends with `mutants: N passed, N failed`.
"""
import argparse
import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / "build" / "release" / "mutants"
SIMULATIONS = {"sim": [], "sim-cluster": ["--cluster"]}  # the suites that take seeds, and their options
CONTROL_SEEDS = 4


def read_list():
    """Returns (name, suite, limit or program) for each line."""
    entries = []
    for line in (ROOT / "tests/mutants/list").read_text().splitlines():
        if line.strip() and not line.startswith("#"):
            name, suite = line.split()[:2]
            kind, _, argument = suite.partition(":")
            entries.append((name, kind, argument))
    return entries


def placed_mutants():
    """Returns the names of all mutants in the sources, and errors for mutants in headers."""
    names, wrong = set(), []
    for path in sorted((ROOT / "src").rglob("*")):
        if path.suffix not in (".cc", ".h") or path.name == "mutant.h":
            continue
        found = re.findall(r'MOLDAU_MUTANT\("([^"]+)"\)', path.read_text())
        if found and path.suffix == ".h":
            wrong.append(f"{path.relative_to(ROOT)} is a header; put the mutant into a source file")
        names.update(found)
    return names, wrong


def command_of(kind, argument):
    if kind in SIMULATIONS:
        return [PROGRAMS / "simulate_mutants", *SIMULATIONS[kind], "--seeds", argument, "--until-failure", "--again", "0",
                "--limit-seconds", "60"]
    if kind == "unit":
        program, _, tests = argument.partition(":")
        return [PROGRAMS / f"{program}_mutants", f"--gtest_filter={tests or '*'}.*", "--gtest_brief=1", "--gtest_fail_fast"]
    return [PROGRAMS / "check_vectors_mutants", "build/vectors"]


def run(kind, argument, mutant=""):
    """Returns whether the suite passed, and its output."""
    environment = {name: value for name, value in os.environ.items() if name != "MOLDAU_MUTANT"}
    if mutant:
        environment["MOLDAU_MUTANT"] = mutant
    done = subprocess.run(command_of(kind, argument), cwd=ROOT, env=environment, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    return done.returncode == 0, done.stdout


def build(entries):
    programs = {"vectors": "check_vectors_mutants"} | dict.fromkeys(SIMULATIONS, "simulate_mutants")
    wanted = {programs.get(kind) or f"{argument.partition(':')[0]}_mutants" for _, kind, argument in entries}
    # CMake searches the sources for mutants only when it runs, so run it again.
    for command in (["./dev", "compile", "release", "build.ninja"], ["cmake", "build/release"],
                    ["./dev", "compile", "release", *sorted(wanted)]):
        if subprocess.run(command, cwd=ROOT, stdout=subprocess.DEVNULL).returncode:
            sys.exit("mutants: the build failed")
    if any(kind == "vectors" for _, kind, _ in entries) and not (ROOT / "build/vectors").exists():
        (ROOT / "build/vectors").mkdir()
        subprocess.run(["tar", "-xJf", "tests/vectors/kafka-4.4.0.tar.xz", "-C", "build/vectors"], cwd=ROOT, check=True)


class Controls:
    """Runs each suite once without a mutant. It must pass."""

    def __init__(self):
        self.passed = {}
        self.lock = threading.Lock()

    def is_sound(self, kind, argument):
        key = (kind, argument)
        with self.lock:
            if key not in self.passed:
                self.passed[key] = run(kind, argument)[0]
            return self.passed[key]


def look_for(controls, name, kind, argument):
    """Returns (None, how the mutant was found), or (the problem, "")."""
    passed, said = run(kind, argument, name)
    if passed:
        return f"not found by {kind}:{argument}", ""
    if kind not in SIMULATIONS:
        return (None if controls.is_sound(kind, argument) else "the suite fails without it too"), kind
    seeds = re.findall(r"^seed (\d+):.*\n  (.*)", said, re.M)
    if not seeds:
        return f"the simulation stopped without a result: {said[-300:]}", ""
    seed, how = seeds[0]
    if not controls.is_sound(kind, f"{seed}..{seed}"):
        return f"seed {seed} fails without it too", ""
    return None, f"seed {seed}: {how[:110]}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", help="number of simulation seeds, instead of the limits in the list")
    parser.add_argument("--build", action="store_true", help="build the programs and run nothing")
    parser.add_argument("mutants", nargs="*", metavar="MUTANT")
    arguments = parser.parse_args()

    entries = read_list()
    placed, problems = placed_mutants()
    listed = {name for name, _, _ in entries}
    problems += [f"{name} is in the sources but not in tests/mutants/list" for name in sorted(placed - listed)]
    problems += [f"{name} is in tests/mutants/list but not in the sources" for name in sorted(listed - placed)]
    if unknown := set(arguments.mutants) - listed:
        sys.exit(f"no such mutant: {', '.join(sorted(unknown))}")
    if arguments.mutants:
        entries = [entry for entry in entries if entry[0] in arguments.mutants]
    build(entries)
    if arguments.build:
        return
    controls = Controls()
    problems += [f"{kind} fails without a mutant" for kind in SIMULATIONS
                 if kind in {kind for _, kind, _ in entries} and not controls.is_sound(kind, str(CONTROL_SEEDS))]
    for problem in problems:
        print(f"mutants: {problem}", flush=True)

    def search(entry):
        name, kind, argument = entry
        started = time.monotonic()
        problem, how = look_for(controls, name, kind, (arguments.seeds or argument) if kind in SIMULATIONS else argument)
        print(f"{'ok    ' if problem is None else 'FAILED'} {time.monotonic() - started:4.0f} s  {name:33} {problem or how}", flush=True)
        return problem is None

    # The simulation keeps two cores busy by itself; the other suites have one thread each.
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        found = sum(pool.map(search, [entry for entry in entries if entry[1] not in SIMULATIONS]))
    found += sum(search(entry) for entry in entries if entry[1] in SIMULATIONS)
    failed = len(entries) - found + len(problems)
    print(f"mutants: {found} passed, {failed} failed")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
