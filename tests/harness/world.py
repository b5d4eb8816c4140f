"""What the suites have in common: their options, a folder for their nodes, Kafka's tools, and the end of a run.

A suite declares its cases with runner.case and ends with main().
"""
import argparse
import functools
import importlib
import os
import pathlib
import shutil
import sys
import tempfile

from harness import runner


class World:
    """What each case is given. A suite adds its own methods in a subclass."""

    def __init__(self, given, folder):
        self.given = given  # the options
        self.port, self.shards = given.port, given.shards
        self.folder = folder  # everything that the suite's nodes leave is below it

    @functools.cached_property
    def tools(self):
        from harness.tools import Tools
        return Tools()

    def close(self):
        if "tools" in self.__dict__:
            self.tools.close()


def main(name, world, description, port, modules=(), shards=None, options=None):
    """Runs the suite's cases, of its file and of `modules`, in a new `world`, and ends the process.

    `options` maps further options to the arguments of add_argument."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, default=port)
    parser.add_argument("--shards", type=int, default=shards)
    parser.add_argument("--keep", action="store_true", help="keep the nodes' folders")
    for option, arguments in (options or {}).items():
        parser.add_argument(option, **arguments)
    parser.add_argument("patterns", nargs="*")
    given = parser.parse_args()
    runner.use_client_environment()
    for module in modules:
        importlib.import_module(f"{name}.{module}")
    folder = pathlib.Path(tempfile.mkdtemp(prefix=f"moldau-{name}-"))
    here = world(given, folder)
    try:
        code = runner.run(name, here, given.patterns)
    finally:
        here.close()
        if given.keep:
            print(f"the nodes' folders are in {folder}")
        else:
            shutil.rmtree(folder, ignore_errors=True)
    sys.stdout.flush()
    os._exit(code)  # clients of a node that is gone do not end by themselves
