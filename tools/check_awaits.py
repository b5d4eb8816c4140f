#!/usr/bin/env python3
"""Rejects the uses of co_await that GCC miscompiles (findings/gcc-co-await-control-flow.sh).

1. In an expression with co_await, GCC creates all temporaries up front, even in an operand of ?:, && or || that must not
   be evaluated. Only an outermost operator is handled correctly, so only these forms are allowed. CONDITION must not
   contain co_await, and the other operands must not contain ?:, && or ||.

       if (CONDITION && co_await a())           (or ||)
       bool x = CONDITION && co_await a();      (or ||)
       auto x = CONDITION ? co_await a() : co_await b();

2. If the condition of a do-while loop contains co_await, `continue` skips the condition.

The check is lexical, and treats every && as an operator, except in `auto&&`.
usage: check_awaits.py DIRECTORY...
"""
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

TOKEN = re.compile(r"""
    (?P<ignored> //[^\n]* | /\*.*?\*/ | ^\#(?:\\\n|[^\n])* | operator\ co_await
               | R"(?P<delimiter>\w*)\(.*?\)(?P=delimiter)" | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])+' )
    | \d[\w']* | \w+ | (?<!\bauto)&& | \|\| | :: | [-+*/|&^<>=!]= | \S""", re.VERBOSE | re.DOTALL | re.MULTILINE)
CONDITIONAL_OPERATORS = ("?", "||", "&&")  # from the lowest precedence to the highest
CONTROL_KEYWORDS = ("if", "for", "while", "switch")


@dataclass
class Token:
    text: str
    position: int = 0
    children: list = field(default_factory=list)  # of an opening bracket: the tokens up to the closing one

    def is_block(self):
        return self.text == "{" and any(child.text in (";", *CONTROL_KEYWORDS) for child in self.children)


def parse(source):
    open_brackets = [Token("{")]
    for match in TOKEN.finditer(source):
        if match[0] in (")", "]", "}"):
            open_brackets.pop()
        elif not match["ignored"]:
            token = Token(match[0], match.start())
            open_brackets[-1].children.append(token)
            if token.text in ("(", "[", "{"):
                open_brackets.append(token)
    return open_brackets[0].children


def flatten(tokens):
    """Yields the tokens at any depth, except those inside blocks, such as the body of a lambda."""
    for token in tokens:
        yield token
        if not token.is_block():
            yield from flatten(token.children)


def contains(tokens, *texts):
    return any(token.text in texts for token in flatten(tokens))


def expressions(tokens, keyword=None):
    """Yields each full expression of a list of statements, with the keyword that it is the condition of, if any."""
    current = []
    for token, following in zip(tokens, [*tokens[1:], Token("")]):
        if token.text == "(" and current and current[-1].text in CONTROL_KEYWORDS:
            yield from expressions(token.children, "do" if following.text == ";" else current[-1].text)
            current = []
            continue
        for block in filter(Token.is_block, flatten([token])):
            yield from expressions(block.children)
        current.append(token)
        if token.text == ";" or token.text == "{" and following.text.isidentifier():
            yield current, None
            current = []
    yield current, keyword


def is_safe(tokens, keyword):
    if not contains(tokens, "co_await"):
        return True
    if not contains(tokens, *CONDITIONAL_OPERATORS):
        return keyword != "do"
    texts = [token.text for token in tokens]
    outline = " ".join(texts)
    outermost = next((operator for operator in CONDITIONAL_OPERATORS if operator in texts), None)
    # In other forms, a conversion or a move constructor may enclose the operator.
    if outermost == "?" and re.match(r"(const )?auto \w+ = .* [?:] co_await ", outline):
        split = texts.index("?")
    elif outermost in ("||", "&&") and (re.match(r"(const )?bool \w+ = ", outline) or keyword == "if" and "=" not in texts):
        split = max(index for index, text in enumerate(texts) if text == outermost)
    else:
        return False
    return not contains(tokens[:split], "co_await") and not contains(tokens[split + 1:], *CONDITIONAL_OPERATORS)


def unsafe_lines(source):
    return sorted(source.count("\n", 0, tokens[0].position) + 1
                  for tokens, keyword in expressions(parse(source)) if not is_safe(tokens, keyword))


def main(directories):
    errors = [f"{path}:{line}: GCC may miscompile this co_await; give it a statement of its own (tools/check_awaits.py)"
              for directory in directories for path in sorted(Path(directory).rglob("*"))
              if path.suffix in (".cc", ".h") and "co_await" in (source := path.read_text())
              for line in unsafe_lines(source)]
    sys.exit("\n".join(errors) or None)


if __name__ == "__main__":
    main(sys.argv[1:])
