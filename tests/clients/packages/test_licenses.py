"""Every package contains the full text of the Apache License, as its section 4(a) requires."""
import json
import pathlib
import tarfile

import pytest

from tests.clients.packages.commands import run

pytestmark = pytest.mark.qualify("compressing the program takes up to a minute")

LICENSE = pathlib.Path("/usr/share/common-licenses/Apache-2.0")
COPYRIGHT = "usr/share/doc/moldau/copyright"


@pytest.mark.parametrize("builder, pattern", [("archive", "moldau-*-linux-*.tar.gz"), ("chart", "moldau-*.tgz")],
                         ids=["archive", "chart"])
def test_tarball(world, builder, pattern):
    with tarfile.open(world.package(pattern, builder)) as archive:
        assert LICENSE.read_bytes() in archive.extractfile(f"{archive.getnames()[0]}/LICENSE").read()


def test_deb(world):
    run("dpkg-deb", "--extract", world.package("moldau_*.deb", "deb"), world.directory / "deb")
    assert LICENSE.read_bytes() in (world.directory / "deb" / COPYRIGHT).read_bytes()


def test_image(world):
    with tarfile.open(world.package("moldau-*-image.tar", "image")) as image:
        layer_name = json.load(image.extractfile("manifest.json"))[0]["Layers"][0]
        with tarfile.open(fileobj=image.extractfile(layer_name)) as layer:
            assert LICENSE.read_bytes() in layer.extractfile(COPYRIGHT).read()
