#!/usr/bin/env python3
"""Tries the packages in build/packages, as `./dev package` makes them, in clean roots on this machine.

    tests/packages/run                all of it
    tests/packages/run --light        with packages made from build/release/moldau, and only what takes seconds
    tests/packages/run container:     only those whose title contains "container:"
"""
import functools
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import suite  # noqa: E402
from harness.node import ROOT, moldau_binary  # noqa: E402


class World(suite.World):
    @functools.cached_property
    def network(self):
        """Hosts for nodes that want the usual ports."""
        from harness.network import Network
        return Network(self.port, 3)

    def package(self, pattern, maker):
        """Returns the file of a package. With --light, the program packaging/`maker` makes it now."""
        from packages.commands import run
        if not self.given.light:
            found = sorted((ROOT / "build" / "packages").glob(pattern))
            assert len(found) == 1, f"build/packages has {len(found)} files {pattern}; make them with ./dev package"
            return found[0]
        made, program = self.folder / "made", self.folder / "moldau"
        if not program.exists():
            run("strip", "-o", program, moldau_binary())
        if not list(made.glob(pattern)):
            run(ROOT / "packaging" / maker, program, made, environment={"DPKG_DEB_COMPRESSOR_TYPE": "gzip"})
        return next(made.glob(pattern))

    def close(self):
        super().close()
        if "network" in self.__dict__:
            self.network.close()


if __name__ == "__main__":
    suite.main("packages", World, __doc__, port=21000,
               modules=("service", "container", "archive", "debian", "machine", "chart"),
               options={"--light": {"action": "store_true", "help": "only what takes seconds"}})
