"""Runs the terminal sessions in README.md and delivery-times.md against a fresh node and compares each command's
output with the documented output. Also checks for broken links between the Markdown pages.
"""
import os
import re
import shlex
import subprocess

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import ROOT, moldau_binary
from tests.harness.pages import anchors, commands

CODE = re.compile(r"^```.*?^```$|`[^`\n]*`", re.M | re.S)
LINK = re.compile(r"\]\(([^)\s]+)\)")


def test_readme_commands_print_documented_output(world):
    """Each command prints the output shown in the README. The test substitutes its own node and binary for the
    defaults.
    """
    session = list(commands((ROOT / "README.md").read_text()))
    check(session, "README.md shows no console session")
    for command, expected in session:
        command = command.replace("127.0.0.1:9092", world.bootstrap)
        command = command.replace("build/dev/moldau", f"{shlex.quote(str(moldau_binary()))} -b {world.bootstrap}")
        result = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)
        equal((result.returncode, result.stdout), (0, expected), f"exit code and output of {command}")


def test_delivery_times_sessions(world):
    """Each command succeeds and prints the documented output, if any."""
    (world.directory / "moldau").symlink_to(moldau_binary().resolve())
    environment = {**os.environ, "PATH": f"{world.directory}:{os.environ['PATH']}", "MOLDAU_BOOTSTRAP_SERVER": world.bootstrap}
    session = list(commands((ROOT / "docs" / "delivery-times.md").read_text()))
    check(session, "the page shows no console session")
    for command, expected in session:
        result = subprocess.run(["bash", "-o", "pipefail", "-c", command], env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                                text=True, timeout=TIMEOUT)
        equal((result.returncode, expected and result.stdout), (0, expected), f"exit code and output of {command}\n{result.stderr}")


def test_no_broken_links():
    """Every link between pages resolves to an existing file and heading."""
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "*.md"], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True)
    pages = [ROOT / name for name in listed.stdout.split() if (ROOT / name).exists()]
    check(len(pages) > 1, "git lists no pages")
    broken = []
    for page in pages:
        for target in LINK.findall(CODE.sub("", page.read_text())):
            path, _, anchor = target.partition("#")
            linked = page.parent / path if path else page
            if "://" not in target and (not linked.exists() or (anchor and anchor not in anchors(linked.read_text()))):
                broken.append(f"{page.relative_to(ROOT)}: {target}")
    check(not broken, "broken links:\n" + "\n".join(broken))


def test_contributing_names_existing_files():
    paths = re.findall(r"`((?:src|schema|sim|tests|tools|docs|cmake)/[a-z_./]+)`", (ROOT / "CONTRIBUTING.md").read_text())
    check(paths, "CONTRIBUTING.md names no files")
    equal([path for path in paths if not (ROOT / path).exists()], [], "missing files")


def test_fault_tolerance_table_refers_to_existing_tests():
    """Each row of the fault tolerance table in docs/clusters.md names one or more tests, all of which exist."""
    section = (ROOT / "docs" / "clusters.md").read_text().split("## Fault tolerance")[1].split("\n## ")[0]
    rows = [line for line in section.splitlines() if line.startswith("|")][2:]
    sources = "".join(path.read_text() for path in (ROOT / "src" / "server").rglob("*_test.cc"))
    known = {".".join(test) for test in re.findall(r"TEST(?:_F)?\((\w+),\s*(\w+)\)", sources)}
    known |= {path.name for path in (ROOT / "tests").glob("**/test_*.py")}
    check(rows, "the table is missing")
    named = [name.strip(" `") for row in rows for name in row.split("|")[-2].split(",")]
    equal([name for name in named if name not in known], [], "unknown tests (an empty name is a row without a test)")
