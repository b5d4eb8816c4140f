"""Runs tests/report on the reports of real, failing pytest and CTest runs."""
import subprocess
import sys

import pytest

from tests.harness.node import ROOT

SAMPLE_TESTS = """
import os
import pytest

def test_passes(world):
    world.node

def test_fails(world):
    assert world.node.port == 0, "planted failure"

def test_node_crashes(world):
    world.node.process.send_signal(6)
    world.node.process.wait()
    with open(world.node.log_file, "a") as log:
        log.write("a frame of a deep stack\\n" * 60)

def test_process_crashes(world):
    world.node
    os.kill(os.getpid(), 9)

def test_skips():
    pytest.skip("expected 3 nodes")

@pytest.mark.qualify("too long")
def test_long():
    pass
"""


def report(*files):
    result = subprocess.run([ROOT / "tests" / "report", *files], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return result.returncode, result.stdout


def test_pytest(tmp_path):
    """A failure, a crashed node, a crashed test process and an unexpected skip each fail the run. Logs,
    configuration and seed are preserved.
    """
    (tmp_path / "test_planted.py").write_text(SAMPLE_TESTS)
    results = tmp_path / "results"
    subprocess.run([sys.executable, "-m", "pytest", "-c", ROOT / "tests" / "pytest.ini", "--rootdir", tmp_path, "-p", "tests.conftest", "--seed=7",
                    "-n", "1", f"--junitxml={results}/default.pytest.xml", tmp_path], cwd=ROOT)
    code, output = report(results / "default.pytest.xml")
    assert code == 1
    for text in ("planted failure", ": ready", "had crashed with code -6", "unexpected skip: expected 3 nodes", "(seed 7)",
                 "skipped tests/test_planted.py::test_long (qualify: too long)", "default: 1 passed, 4 failed, 1 skipped"):
        assert text in output
    assert output.endswith("  ./dev test tests/test_planted.py::test_skips --seed=7\n")
    artifacts = results / "test_planted"
    assert sorted(path.name for path in artifacts.iterdir()) == ["test_fails", "test_node_crashes", "test_process_crashes", "test_skips"]
    for case in ("test_fails", "test_process_crashes"):
        assert {"node.log", "server.properties", "failure.txt"} <= {path.name for path in (artifacts / case).rglob("*")}
        assert f"./dev test tests/test_planted.py::{case}" in output


def test_ctest(tmp_path):
    (tmp_path / "CTestTestfile.cmake").write_text("""
        add_test(passes true)
        add_test(fails sh -c "echo seed 17; exit 1")
        add_test(skips sh -c "exit 77")
        set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 77)
        add_test(is.missing /no/such/program)""")
    subprocess.run(["ctest", "--test-dir", tmp_path, "--output-junit", tmp_path / "faults.release.xml"])
    code, output = report(tmp_path / "faults.release.xml")
    assert code == 1
    assert "seed 17" in output and "faults: 1 passed, 3 failed, 0 skipped" in output and "./dev test faults -R '^fails$'" in output
    assert "seed 17" in (tmp_path / "faults" / "fails" / "failure.txt").read_text()


@pytest.mark.parametrize("sanitizer, fault, cause", [
    ("address", "int* p = new int; delete p; return *p;", "ERROR: AddressSanitizer: heap-use-after-free"),
    ("undefined", "return 1 / depth;", "runtime error: division by zero"),
], ids=["address", "undefined"])
def test_sanitizer_report_is_shown_from_its_start(tmp_path, monkeypatch, sanitizer, fault, cause):
    monkeypatch.setenv("UBSAN_OPTIONS", "halt_on_error=1:print_stacktrace=1")
    source = f"int f(int depth) {{ if (depth > 0) return f(depth - 1); {fault} }} int main() {{ return f(60); }}"
    subprocess.run(["clang++-22", "-fuse-ld=lld", f"-fsanitize={sanitizer}", "-x", "c++", "-", "-o", tmp_path / "faulty"],
                   input=source, text=True, check=True)
    (tmp_path / "CTestTestfile.cmake").write_text('add_test(faulty sh -c "seq 100; ./faulty")')
    subprocess.run(["ctest", "--test-dir", tmp_path, "--output-junit", tmp_path / "sanitizers.fuzz.xml"])
    code, output = report(tmp_path / "sanitizers.fuzz.xml")
    assert code == 1
    assert cause in output and "#0 " in output


@pytest.mark.parametrize("content", [None, "<testsuites", "<testsuites/>"], ids=["missing", "truncated", "empty"])
def test_unusable_report_is_a_failure(tmp_path, content):
    if content:
        (tmp_path / "default.pytest.xml").write_text(content)
    assert report(tmp_path / "default.pytest.xml")[0] == 1
