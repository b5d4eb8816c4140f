"""Runs a production cluster with applications and faults on this machine, and gives a verdict: docs/internals/soak.md.

The exit code is 1 after any failure.
"""
import argparse
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time
import traceback
import types

from tests.harness import processes
from tests.harness.network import loopback_only
from tests.harness.node import ROOT
from tests.harness.tools import Tools
from tests.harness.world import World
from tests.soak import page
from tests.soak.applications import Applications, install_job
from tests.soak.cluster import Layout, Site
from tests.soak.disasters import DISASTERS
from tests.soak.events import EVENTS
from tests.soak.planted import PLANTED
from tests.soak.soak import Soak

ALL_EVENTS = EVENTS | DISASTERS | PLANTED


def parse_arguments():
    parser = argparse.ArgumentParser(prog="./dev soak", description=__doc__, epilog=f"Events: {', '.join(ALL_EVENTS)}.")
    parser.add_argument("--seed", type=int, default=1, help="chooses the layout, the order of the events and their victims (default: 1)")
    parser.add_argument("--minutes", type=float, help="start events for this long; the verdict takes some minutes more (default: each event once)")
    parser.add_argument("--events", nargs="*", choices=ALL_EVENTS, metavar="EVENT", help="only these events, in this order")
    parser.add_argument("--program", type=pathlib.Path, help="a moldau program (default: build the packaged one)")
    parser.add_argument("--results", type=pathlib.Path, default=ROOT / "build" / "soak", help="where the run's directory goes (default: build/soak)")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("the soak needs root, to create network namespaces and file systems")
    if options.minutes is not None and not options.minutes > 0:
        parser.error("--minutes must be positive")
    if options.program and not (options.program.is_file() and os.access(options.program, os.X_OK)):
        parser.error(f"{options.program.absolute()} is not a program")
    if options.program and not subprocess.run([options.program.absolute(), "--version"], capture_output=True).stdout.startswith(b"moldau "):
        parser.error(f"{options.program} is not moldau")
    try:
        options.results.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"--results must be a directory: {error}")
    return options


def schedule(options, started):
    """Yields rounds of events. Each round has every event once. The disasters come once, and the soak keeps them for last."""
    if options.events is None:
        yield from DISASTERS.values()
    shuffler = random.Random(options.seed)
    while True:
        names = shuffler.sample(list(EVENTS), len(EVENTS)) if options.events is None else options.events
        for name in names:
            if options.minutes and time.monotonic() - started > 60 * options.minutes:
                return
            yield ALL_EVENTS[name]
        if not options.minutes:
            return
        time.sleep(1)


def conclude(soak, title):
    """Writes and prints the verdict. Returns whether it is green."""
    verdict = "red" if soak.findings else "green"
    directory = soak.site.directory
    page.write(directory / "index.html", soak, title, verdict)
    (directory / "verdict.json").write_text(json.dumps({
        "verdict": verdict, "checked": soak.occasions, "findings": [vars(finding) | {"step": finding.step.name} for finding in soak.findings]}, indent=1))
    print(f"\n{title}")
    if missed := [name for name in EVENTS | DISASTERS if all(step.name != name for step in soak.steps)]:
        print(f"not tried: {', '.join(missed)}")
    for finding in soak.findings:
        print(f"FAILED {finding.step.name}: {finding.anomaly}: {finding.text[:300]}")
    failed = len({id(finding.step) for finding in soak.findings})
    print(f"soak: {len(soak.steps) - failed} passed, {failed} failed")
    print(f"The verdict is {verdict}: {os.path.relpath(directory / 'index.html')}", flush=True)
    return not soak.findings


def main():
    options = parse_arguments()
    if not options.program:
        subprocess.run([ROOT / "dev", "build", "package"], check=True)
    program, layout = (options.program or ROOT / "build" / "package" / "moldau").resolve(), Layout.of(options.seed)
    title = f"{subprocess.check_output([program, '--version'], text=True).strip()}, seed {options.seed}: {layout}"
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"seed-{options.seed}-", dir=options.results.resolve()))
    print(f"{title}\nfiles: {os.path.relpath(directory)}", flush=True)
    job = install_job(directory)  # while there is a network
    os.environ |= {"no_proxy": "*", "MOLDAU_PROFILE": ""}
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with processes.kill_on_exit(), loopback_only(), World(directory, types.SimpleNamespace(target="moldau"), Tools(), program=program) as world:
        site = Site(world, layout)
        soak = Soak(site, Applications(site, world.enter_context(job)), options.seed)
        try:
            soak.run(schedule(options, soak.started))
        except (Exception, KeyboardInterrupt) as error:
            (directory / "traceback.txt").write_text(traceback.format_exc())
            soak.report("unfinished run", f"{type(error).__name__}: {error}")
        is_green = conclude(soak, title)
    if is_green:  # after a failure, the disks and the store are evidence
        subprocess.run(["rm", "-rf", site.store.directory, site.program, *directory.glob("host*/disks")], check=True)
    sys.exit(0 if is_green else 1)


main()
