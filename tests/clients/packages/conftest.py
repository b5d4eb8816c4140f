"""Tries packages in clean roots on this machine: those that `./dev package` made with --campaign, otherwise ones of build/release/moldau."""
import contextlib
import functools

import pytest

from tests.clients.packages.commands import run
from tests.harness.network import Network
from tests.harness.node import ROOT, moldau_binary
from tests.harness.world import World


class PackagesWorld(World):
    @functools.cached_property
    def network(self):
        """Hosts for nodes that want the usual ports."""
        return self.enter_context(contextlib.closing(Network(self.port, 3)))

    def package(self, pattern, maker):
        """Returns the file of a package. Outside a campaign, the program packaging/`maker` makes it now."""
        if self.options.campaign:
            found = sorted((ROOT / "build" / "packages").glob(pattern))
            assert len(found) == 1, f"build/packages has {len(found)} files {pattern}; make them with ./dev package"
            return found[0]
        made, program = self.folder / "made", self.folder / "moldau"
        if not program.exists():
            run("strip", "-o", program, moldau_binary())
        if not list(made.glob(pattern)):
            run(ROOT / "packaging" / maker, program, made, environment={"DPKG_DEB_COMPRESSOR_TYPE": "gzip"})
        return next(made.glob(pattern))


@pytest.fixture
def world_class():
    return PackagesWorld
