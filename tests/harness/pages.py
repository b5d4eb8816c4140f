"""Extracts the terminal sessions from our Markdown pages so that tests can run them."""
import re
import textwrap

SESSION = re.compile(r"^( *)```console\n(.*?)^\1```$", re.M | re.S)
HEADING = re.compile(r"^#+ (.*)\n", re.M)


def commands(page):
    """Yields (command, output shown) for each command in the console blocks of a page, given as text."""
    for _, session in SESSION.findall(page):
        for step in re.split(r"^\$ ", textwrap.dedent(session), flags=re.M)[1:]:
            command, _, output = step.partition("\n")
            yield command, output


def properties(page, heading):
    """Returns the first properties block after a heading, as a dict."""
    block = re.search(rf"^#+ {heading}\n.*?^```properties\n(.*?)^```$", page, re.M | re.S)[1]
    return dict(line.split("=", 1) for line in block.splitlines() if line and not line.startswith("#"))


def sections(page):
    """Yields (heading, text) for each section of a page."""
    _, *parts = HEADING.split(re.sub(r"^```properties\n.*?^```$", "", page, flags=re.M | re.S))
    yield from zip(parts[::2], parts[1::2])


def anchors(page):
    """Returns the anchors that a Git hosting site generates for a page's headings, and the explicit ones."""
    headings = re.findall(r"^#+ (.+)$", re.sub(r"^```.*?^```$", "", page, flags=re.M | re.S), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings} | set(re.findall(r'<a id="(.*?)">', page))
