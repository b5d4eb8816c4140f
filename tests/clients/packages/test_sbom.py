"""The bills of materials name all that the program and the image contain, in the versions that they contain."""
import hashlib
import json
import re

import pytest

from tests.clients.packages.commands import run
from tests.clients.packages.compose_project import unpack
from tests.harness.checks import check, equal
from tests.harness.node import ROOT, moldau_binary

VENDOR = ROOT / "src" / "console" / "web" / "vendor"


def versions_in(bill):
    return {component["name"]: component["version"] for component in bill["components"]}


def test_program():
    bill = json.loads(run(ROOT / "packaging" / "sbom", moldau_binary()))
    link_line = re.search(r"^build moldau:.*?LINK_LIBRARIES = (.*?)$", (moldau_binary().parent / "build.ninja").read_text(), re.M | re.S)[1]
    names = set(re.findall(r"(?:^| )/\S*/(lib[\w+-]+)\.(?:a|so)", link_line))
    owners = re.findall(r"^([^\s:]+)", run("dpkg-query", "--search", *(f"/usr/lib/*/{name}.so" for name in names)), re.M)
    linked = set(run("dpkg-query", "--show", "--showformat", "${source:Package} ", *owners).split())
    listed = {re.search(r"upstream=([^&]+)|$", component["purl"])[1] for component in bill["components"]}
    check(len(linked) > 10 and linked <= listed, f"docs/third-party.md lacks {linked - listed}")
    compilers = re.findall(r"GCC: \(.*\) ([\d.]+)", run("readelf", "--string-dump=.comment", moldau_binary()))
    newest = max(compilers, key=lambda version: int(version.split(".")[0]))
    equal(versions_in(bill)["libstdc++6"].split("-")[0], newest, "the version of libstdc++")

    embedded = {version for path in VENDOR.glob("*.js") for version in re.findall(r"\A/\* .*? ([\d.]+),", path.read_text())}
    npm = [component["version"] for component in bill["components"] if component["purl"].startswith("pkg:npm/")]
    check(embedded and embedded <= set(npm), f"the console has the versions {embedded}, not {npm}")
    equal(len(npm), len({*(path.stem for path in VENDOR.iterdir())} - {"hooks", "icons"}), "the number of the console's libraries")


def test_image(world):
    image = world.package("moldau-*-image.tar", "image")
    bill = json.loads(world.package("*-image.cdx.json", None).read_text() if world.options.qualify else run(ROOT / "packaging" / "sbom", moldau_binary(), image))
    equal(bill["metadata"]["component"]["hashes"][0]["content"], hashlib.sha256(image.read_bytes()).hexdigest(), "the image's checksum")
    (root, _), versions = unpack(image), versions_in(bill)
    for package, command in (("libcurl4", "curl --version"), ("libssl3", "curl --version"), ("bash-static", "bash --version"), ("jq", "jq --version")):
        upstream = re.match(r"[\d.]+", versions[package])[0]
        check(upstream in run("chroot", root, *command.split()), f"the image does not have {package} {upstream}")
    check({"libc6", "busybox-static", "ca-certificates", "libgssapi-krb5-2", "libzstd1", "preact"} <= versions.keys(), versions)


@pytest.mark.qualify("the dev build links Debian's libraries")
def test_static_openssl(world):
    """The program has not been left from before an update of the build machine."""
    (bill,) = (path for path in world.package("SHA256SUMS", None).parent.glob("*.cdx.json") if "-image." not in path.name)
    upstream = re.match(r"[\d.]+", versions_in(json.loads(bill.read_text()))["libssl3"])[0]
    check(f"{upstream}\0".encode() in moldau_binary().read_bytes(), f"the program does not have OpenSSL {upstream}")
