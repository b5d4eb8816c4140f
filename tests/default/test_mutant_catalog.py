"""Mutants survive a reformatting of their source, and any other change to it is reported."""
import pytest

from tests.mutants.catalog import Edit, Mutant, StaleMutant, check_tests_exist, patch, tokenize

SOURCE = """
if (is_valid &&  // a comment
    is_new) append();
flush(); flush();
"""


def patched(*edits):
    return "".join(tokenize(patch(SOURCE, [Edit(name, "log.cc", *texts) for name, texts in zip("ab", edits)]))[0])


def test_two_mutants_share_a_statement():
    assert patched(("(is_valid && is_new)", "((is_valid || MUTANT) && is_new)"), ("is_new) append", "is_new && !MUTANT) append")) \
        == 'if((is_valid||MOLDAU_MUTANT("a"))&&is_new&&!MOLDAU_MUTANT("b"))append();flush();flush();'


@pytest.mark.parametrize("edits, error", [
    ([("is_old", "MUTANT")], "not 0 times"),
    ([("a comment", "MUTANT")], "not 0 times"),
    ([("flush();", "if (!MUTANT) flush();")], "not 2 times"),
    ([("is_new", "true")], "must depend on MUTANT"),
    ([("is_new", "MUTANT"), ("is_new", "!MUTANT")], "the same tokens"),
])
def test_stale_mutant(edits, error):
    with pytest.raises(StaleMutant, match=error):
        patched(*edits)


def test_a_test_must_be_in_the_named_program():
    test = "MetadataState.detects_corrupt_batch_epoch"
    check_tests_exist([Mutant("a", "a bug", [f"quorum.{test}"], [])])
    with pytest.raises(StaleMutant, match="there is no test raft"):
        check_tests_exist([Mutant("a", "a bug", [f"raft.{test}"], [])])
