#!/usr/bin/env python3
"""Runs the terminal session of README.md against a fresh node and compares each command's output with the one shown. Also
checks that the links between the Markdown pages lead somewhere. Ends with `readme: N passed, N failed`.
"""
import argparse
import functools
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness.node import ROOT, Node, moldau_binary  # noqa: E402
from harness.pages import anchors, commands  # noqa: E402
from harness.runner import CASES, Case, case, check, equal, run  # noqa: E402

CODE = re.compile(r"^```.*?^```$|`[^`\n]*`", re.M | re.S)
LINK = re.compile(r"\]\(([^)\s]+)\)")


def run_command(command, shown, node):
    """Runs a command as the README shows it, but with this test's node and program in place of the default ones."""
    command = command.replace("127.0.0.1:9092", node.bootstrap)
    command = command.replace("build/release/moldau", f"{shlex.quote(str(moldau_binary()))} -b {node.bootstrap}")
    ended = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, timeout=30)
    equal(ended.stdout, shown, "output")
    equal(ended.returncode, 0, "exit code")


@case("every link between the pages leads to a file and a heading")
def links_lead_somewhere(_):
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


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=30600)
    arguments = parser.parse_args()
    session = list(commands((ROOT / "README.md").read_text()))
    if not session:
        sys.exit("README.md shows no console session\nreadme: 0 passed, 1 failed")
    CASES.extend(Case(command, functools.partial(run_command, command, shown)) for command, shown in session)
    with tempfile.TemporaryDirectory(prefix="moldau-readme-") as folder, Node("moldau", folder, arguments.port) as node:
        node.start()
        return run("readme", node)


if __name__ == "__main__":
    sys.exit(main())
