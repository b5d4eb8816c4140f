"""The program names its commit and its kind of build."""
import json
import re
import shutil
import subprocess

from tests.harness.command import run
from tests.harness.node import ROOT, moldau_binary


def test_version_and_first_log_line(world):
    fields = json.loads(run("--json version").stdout)
    text = "moldau {version} (commit {commit}, {build} build)".format(**fields)
    assert re.fullmatch(r"[0-9a-f]{8}(-modified)?", fields["commit"]) and fields["build"] == moldau_binary().parent.name
    assert run("--version").stdout == f"{text}\n"
    assert world.start_node(no_such_setting=1).log_file.read_text().splitlines()[0].endswith(f" I starting {text}")


def test_commit_of_a_checkout_and_of_an_archive(tmp_path):
    def commit_after(commands):
        subprocess.run(f"{commands} && cmake -DOUTPUT={tmp_path}/out -P cmake/build_info.cmake", shell=True, cwd=tmp_path, check=True)
        return re.search('"(.*)"', (tmp_path / "out").read_text())[1]

    shutil.copytree(ROOT / "cmake", tmp_path / "cmake")
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    assert commit_after("true") == "unknown"
    commit = commit_after("git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm first")
    assert commit == subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=tmp_path, text=True)[:8]
    assert commit_after("touch cmake/new.cmake") == f"{commit}-modified"
    assert commit_after("git archive --prefix=unpacked/ HEAD | tar -x && cd unpacked") == commit
