#!/usr/bin/env python3
"""Reads the mutants in this directory (see README.md), and applies them to the sources.

    catalog.py              checks that every mutant still applies, and that its tests exist
    catalog.py --copy       makes build/mutants a copy of the project in which each mutant can be switched on, and
                            prints the targets that their tests need
"""
import collections
import dataclasses
import difflib
import pathlib
import re
import shutil
import subprocess
import sys
import tomllib

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
OTHER_TARGETS = {"vectors": "check_vectors", "fuzz_node": "fuzz_node"}  # of the tests that are not unit tests
COMMENT_OR_TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|("(?:\\.|[^"\\\n])*"|\d[\w']*|'(?:\\.|[^'\\])+'|\w+|&&|\|\||::|->|[<>=!]=|\S)""", re.S)


class StaleMutant(Exception):
    """A mutant does not fit the sources."""


@dataclasses.dataclass
class Edit:
    mutant: str
    file: str  # below src/
    original: str
    replacement: str
    include: str = "switch.h"


@dataclasses.dataclass
class Mutant:
    name: str
    bug: str
    tests: list[str]
    edits: list[Edit]


def load():
    mutants = {}
    for path in sorted(HERE.glob("*.toml")):
        for name, entry in tomllib.loads(path.read_text()).items():
            if name in mutants:
                raise StaleMutant(f"{name} is listed twice")
            try:
                bug, tests, more = entry.pop("bug"), entry.pop("tests"), entry.pop("also", [])
                mutants[name] = Mutant(name, bug, tests, [Edit(name, **edit) for edit in (entry, *more)])
            except (KeyError, TypeError) as error:
                raise StaleMutant(f"{name} has a missing or unknown key: {error}") from error
    return list(mutants.values())


def tokenize(code):
    """Returns the tokens of C++ code, and the (start, end) of each. Layout and comments do not count."""
    matches = [match for match in COMMENT_OR_TOKEN.finditer(code) if match[1]]
    return [match[1] for match in matches], [match.span() for match in matches]


def changes_of(edit, tokens, spans):
    """Yields (start, end, text) for only those tokens that an edit changes, so that several mutants can share a line."""
    original, _ = tokenize(edit.original)
    replacement, replacement_spans = tokenize(edit.replacement)
    found = [at for at, token in enumerate(tokens) if [token] == original[:1] and tokens[at:at + len(original)] == original]
    if len(found) != 1:
        raise StaleMutant(f"{edit.mutant}: src/{edit.file} must contain this once, not {len(found)} times:\n    {edit.original.strip()}")
    if "MUTANT" not in replacement:
        raise StaleMutant(f"{edit.mutant}: the replacement must depend on MUTANT")
    spans = spans[found[0]:]
    for kind, first, end, new_first, new_end in difflib.SequenceMatcher(None, original, replacement, autojunk=False).get_opcodes():
        if kind == "equal":
            continue
        text = "" if kind == "delete" else edit.replacement[replacement_spans[new_first][0]:replacement_spans[new_end - 1][1]]
        start = spans[first][0] if first < len(original) else spans[first - 1][1]
        yield start, start if kind == "insert" else spans[end - 1][1], re.sub(r"\bMUTANT\b", f'MOLDAU_MUTANT("{edit.mutant}")', text)


def patch(source, edits):
    tokens, spans = tokenize(source)
    patched, done = "", 0
    for start, end, text, mutant in sorted((*change, edit.mutant) for edit in edits for change in changes_of(edit, tokens, spans)):
        if start < done:
            raise StaleMutant(f"{mutant} changes the same tokens as another mutant")
        patched, done = f"{patched}{source[done:start]} {text} ", end
    return patched + source[done:]


def preamble(edits):
    headers = sorted({"switch.h", *(edit.include for edit in edits)})
    return "".join(f'#include "../tests/mutants/{header}"\n' for header in headers) + "#line 1\n"


def patched_sources(mutants):
    """Returns the text of each source that has mutants, by its path in the project."""
    edits = collections.defaultdict(list)
    for mutant in mutants:
        for edit in mutant.edits:
            if not (ROOT / "src" / edit.file).exists():
                raise StaleMutant(f"{mutant.name}: src/{edit.file} does not exist")
            edits[f"src/{edit.file}"].append(edit)
    return {path: preamble(each) + patch((ROOT / path).read_text(), each) for path, each in edits.items()}


def unit_tests_by_program():
    """A test belongs to the program of the innermost module that contains its file."""
    modules = {ROOT / "src" / name for name in re.findall(r"^moldau_module\(([\w/]+)", (ROOT / "src" / "CMakeLists.txt").read_text(), re.M)}
    tests = collections.defaultdict(set)
    for path in (ROOT / "src").rglob("*_test.cc"):
        program = next(directory.name for directory in path.parents if directory in modules)
        tests[program] |= {".".join(names) for names in re.findall(r"^TEST(?:_F|_P)?\(\s*(\w+),\s*(\w+)\)", path.read_text(), re.M)}
    return tests


def check_tests_exist(mutants):
    unit_tests = unit_tests_by_program()
    for mutant in mutants:
        if not mutant.tests:
            raise StaleMutant(f"{mutant.name} has no test")
        for test in mutant.tests:
            program, _, name = test.partition(".")
            if program not in OTHER_TARGETS and not unit_tests[program] & set(name.split("/")):
                raise StaleMutant(f"{mutant.name}: there is no test {test}")


def write_copy(directory, patched):
    """Leaves unchanged files alone, so that the copy builds incrementally."""
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
    paths = {path for path in listed.split("\0") if (ROOT / path).is_file()}
    for copy in directory.rglob("*"):
        path = copy.relative_to(directory)
        if path.parts[0] != "build" and copy.is_file() and str(path) not in paths:
            copy.unlink()
    for path in paths:
        copy, content = directory / path, patched[path].encode() if path in patched else (ROOT / path).read_bytes()
        if not copy.exists() or copy.read_bytes() != content:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
            shutil.copymode(ROOT / path, copy)


def main():
    try:
        mutants = load()
        patched = patched_sources(mutants)
        check_tests_exist(mutants)
    except StaleMutant as error:
        sys.exit(f"{error}\nUpdate the mutant; see tests/mutants/README.md.")
    if sys.argv[1:] == ["--copy"]:
        write_copy(ROOT / "build" / "mutants", patched)
        programs = {test.partition(".")[0] for mutant in mutants for test in mutant.tests}
        print(*sorted(OTHER_TARGETS.get(program, f"{program}_test") for program in programs))
    else:
        print(f"{len(mutants)} mutants apply to {len(patched)} files")


if __name__ == "__main__":
    main()
