"""Tests packages in clean chroots. With --qualify, uses the output of `./dev package`; otherwise packages
build/dev/moldau.
"""
import contextlib
import functools

import pytest

from tests.clients.packages.commands import build_directory, run
from tests.harness.network import Network
from tests.harness.node import ROOT, moldau_binary
from tests.harness.world import World


class PackagesWorld(World):
    @functools.cached_property
    def network(self):
        """Separate hosts for nodes that need the default ports."""
        return self.enter_context(contextlib.closing(Network(self.port, 3)))

    def package(self, pattern, builder):
        """Returns the path of a package. Outside the qualification, builds it with packaging/`builder`."""
        if self.options.qualify:
            found = sorted((ROOT / "build" / "packages").glob(pattern))
            assert len(found) == 1, f"build/packages has {len(found)} files matching {pattern}; build them with ./dev package"
            return found[0]
        output_directory, program = build_directory() / builder, build_directory() / "moldau"
        if not program.exists():
            run("strip", "-o", program, moldau_binary())
        if not list(output_directory.glob(pattern)):
            run(ROOT / "packaging" / builder, program, output_directory, environment={"DPKG_DEB_COMPRESSOR_TYPE": "gzip"})
        return next(output_directory.glob(pattern))


@pytest.fixture
def world_class():
    return PackagesWorld
