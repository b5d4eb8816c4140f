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
    assert subprocess.check_output([ROOT / "tools" / "version"], text=True) == fields["version"] + "\n"
    assert world.start_node(no_such_setting=1).log_file.read_text().splitlines()[0].endswith(f" I starting {text}")


def test_the_manual_and_the_notes_follow_the_version(tmp_path):
    def version(option):
        return subprocess.run([tmp_path / "tools" / "version", option], capture_output=True, text=True)

    (tmp_path / "tools").mkdir()
    shutil.copy(ROOT / "tools" / "version", tmp_path / "tools")
    (tmp_path / "CMakeLists.txt").write_text("set(MOLDAU_VERSION 1.0.0)\n")
    (tmp_path / "README.md").write_text("moldau_1.0.0-rc.1_amd64.deb, moldau:1.0.0-rc.1")
    (tmp_path / "CHANGELOG.md").write_text("## 1.0.0-rc.1\nold\n")
    assert "README.md" in version("--check").stderr and version("--notes").returncode == 1
    version("--write")
    (tmp_path / "CHANGELOG.md").write_text("## 1.0.0 (2027-02-01)\nnew\n### Details\n## 1.0.0-rc.1\nold\n")
    assert (tmp_path / "README.md").read_text() == "moldau_1.0.0_amd64.deb, moldau:1.0.0"
    assert version("--check").returncode == 0 and version("--notes").stdout == "new\n### Details\n"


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
