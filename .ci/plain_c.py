#!/usr/bin/env python3
"""plain_c.py [--figures] FILE... - refuse packed C code in sources, headers and the C blocks of Markdown pages.

.ci/lint.sh calls this script, and tests/house/plain-c.sh tests it. It reads tokens and runs no preprocessor, so it sees what a
reader sees: a macro counts where it is defined, and the code of every platform is checked. With --figures it prints how dense
the code is instead.
"""

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

MAX_TESTS = 4  # joined by && and || in one expression

TOKEN = re.compile(
    r"""(?P<comment>/\*.*?\*/|//[^\n]*)
      | (?P<define>^[ \t]*\#[ \t]*define[ \t]+\w+(?:\([^)]*\))?)
      | (?P<directive>^[ \t]*\#(?:\\\n|/\*.*?\*/|[^\n])*)
      | (?P<continuation>\\\n)
      | (?P<newline>\n)
      | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])*' | \d[\w.]* | \w+
      | <<= | >>= | \.\.\. | -> | \+\+ | -- | << | >> | && | \|\| | [-+*/%&|^<>=!]= | \S""",
    re.S | re.M | re.X,
)
CLOSER = {"(": ")", "[": "]", "{": "}"}
COMPARISONS = {"==", "!=", "<", ">", "<=", ">="}
LOGICAL = {"&&", "||"}
ARITHMETIC = {"+", "-", "*", "/", "%", "<<", ">>", "&", "|", "^"}
UPDATES = {operator + "=" for operator in ARITHMETIC}
ASSIGNMENTS = UPDATES | {"="}
CONTROL = {"if", "while", "switch", "for"}
TRUTH_NAME = re.compile(r"(\w+_)?(is|has)_\w+|(is|has)[a-z]+(?<!hash)(?<!issued)(?<!issuer)(?<!hashes)(?<!hashed)")
TYPE_NAME = re.compile(r"void|char|short|int|long|unsigned|signed|float|double|const|struct|\w+_t")


@dataclass
class Node:
    """A token, or an opening bracket with everything up to its closing one."""

    text: str
    line: int
    start: int
    end: int
    inside: list["Node"] = field(default_factory=list)


def tokens(source: str) -> Iterator[Node]:
    """The tokens of the code. The body of a macro comes as a block, as if it had braces."""
    line = 1
    in_macro = False
    for match in TOKEN.finditer(source):
        text = match.group()
        if match.lastgroup == "define":
            in_macro = True
            text = "{"
        elif match.lastgroup == "newline" and in_macro:
            in_macro = False
            text = "}"
        elif match.lastgroup:
            text = ""
        if text:
            yield Node(text, line, match.start(), match.end())
        line += match.group().count("\n")


def parse(source: str) -> list[Node]:
    """The tokens as a tree of brackets."""
    root = Node("", 0, 0, 0)
    unclosed = [root]
    for token in tokens(source):
        if token.text == CLOSER.get(unclosed[-1].text):
            unclosed.pop().end = token.end
            continue
        unclosed[-1].inside.append(token)
        if token.text in CLOSER:
            unclosed.append(token)
    return root.inside


def walk(nodes: list[Node]) -> Iterator[Node]:
    for node in nodes:
        yield node
        yield from walk(node.inside)


def has(nodes: list[Node], texts: set[str]) -> bool:
    return any(node.text in texts for node in nodes)


def count(nodes: list[Node], texts: set[str]) -> int:
    return sum(1 for node in walk(nodes) if node.text in texts)


def split(nodes: list[Node], separators: set[str]) -> list[list[Node]]:
    parts: list[list[Node]] = [[]]
    for node in nodes:
        if node.text in separators:
            parts.append([])
        else:
            parts[-1].append(node)
    return parts


def is_initializer(before: list[Node]) -> bool:
    """Whether a brace after these nodes begins a list of values, and not a block."""
    if has(before, {"enum"}) and before[-1].text != "(":
        return True
    return has(before, ASSIGNMENTS | {"return"})


def statements(block: list[Node]) -> Iterator[list[Node]]:
    """The simple statements of a block and of the blocks in it. `if (...)` and the like count as one each."""
    current: list[Node] = []
    for node in block:
        is_label_end = node.text == ":" and not has(current, {"?"})
        if node.text == "{" and not is_initializer(current):
            yield from statements(node.inside)
            is_struct = has(current, {"struct", "union"}) and current[-1].text != "("
            if not is_struct:  # the declaration of a struct goes on after its members
                current = []
        elif node.text in ("else", "do") or is_label_end:
            current = []
        elif node.text == ";":
            if current:
                yield current
            current = []
        elif len(current) == 1 and current[0].text in CONTROL:
            yield current + [node]
            current = []
        else:
            current.append(node)
    if current:
        yield current + [Node("", current[-1].line, 0, 0)]  # the end of a macro, which may be a list


def is_declaration(statement: list[Node]) -> bool:
    if statement[0].text == "return" or len(statement) < 2:
        return False
    first, second = statement[0].text, statement[1].text
    return first.isidentifier() and (second.isidentifier() or second == "*" or TYPE_NAME.fullmatch(first) is not None)


def is_cast(node: Node) -> bool:
    if node.text != "(" or not node.inside:
        return False
    return node.inside[-1].text == "*" or all(TYPE_NAME.fullmatch(part.text) for part in node.inside)


def is_grouping(nodes: list[Node], i: int) -> bool:
    """Whether nodes[i] is a pair of parentheses around an expression, and not the arguments of a call."""
    if nodes[i].text != "(":
        return False
    if i == 0 or nodes[i - 1].text == "return" or is_cast(nodes[i - 1]):
        return True
    before = nodes[i - 1].text
    return not before.isidentifier() and before not in CLOSER


def is_truth(nodes: list[Node]) -> bool:
    """Whether an expression yields a truth value, as its operators or its name show."""
    while nodes and is_cast(nodes[0]):
        nodes = nodes[1:]
    if not nodes or has(nodes, {"?", ","} | ASSIGNMENTS):
        return False
    if has(nodes, COMPARISONS | LOGICAL):
        return True
    if has(nodes, ARITHMETIC) and nodes[0].text != "!":
        return False
    if len(nodes) == 1 and nodes[0].text == "(":
        return is_truth(nodes[0].inside)
    name = nodes[-2] if len(nodes) > 1 and nodes[-1].text == "(" else nodes[-1]
    return nodes[0].text == "!" or TRUTH_NAME.fullmatch(name.text) is not None


def computes_with_truth(nodes: list[Node]) -> bool:
    for i, node in enumerate(nodes):
        if node.text in UPDATES and is_truth(split(nodes[i + 1 :], {",", ";"})[0]):
            return True
        if node.text == "[" and is_truth(node.inside):
            return True
    for term in split(nodes, COMPARISONS | LOGICAL | ASSIGNMENTS | {"?", ":", ",", ";", "return"}):
        operands = split(term, ARITHMETIC)
        # An empty operand stands before a unary operator, as in *is_done.
        values = [operand for operand in operands if operand and not TYPE_NAME.fullmatch(operand[-1].text)]
        values = [value for value in values if [node.text for node in value] != ["!"] and not is_cast(value[-1])]
        if len(values) > 1 and any(is_truth(value) for value in values):
            return True
    return False


def expressions(nodes: list[Node]) -> Iterator[list[Node]]:
    yield nodes
    for i, node in enumerate(nodes):
        is_attribute = i > 0 and nodes[i - 1].text == "__attribute__"
        if node.inside and not is_attribute:
            yield from expressions(node.inside)


def has_comma_operator(statement: list[Node]) -> bool:
    if statement[0].text == "for":
        return False
    if statement[0].text in CONTROL and has(statement[1].inside, {","}):
        return True
    is_list = is_declaration(statement) or statement[-1].text == ""
    if not is_list and has(statement, {","}):
        return True
    for nodes in expressions(statement):
        for i, node in enumerate(nodes):
            if is_grouping(nodes, i) and has(node.inside, {","}) and not is_declaration(node.inside):
                return True
    return False


def assigns_through_conditional(statement: list[Node]) -> bool:
    if is_declaration(statement) or not has(statement, ASSIGNMENTS):
        return False
    for target in split(statement, ASSIGNMENTS)[:-1]:
        if any(is_grouping(target, i) and has(node.inside, {"?"}) for i, node in enumerate(target)):
            return True
    return False


def faults(statement: list[Node]) -> Iterator[str]:
    if count(statement, {"?"}) > 1:
        yield "several conditional operators in one statement; use if, or name the parts"
    if assigns_through_conditional(statement):
        yield "assignment through a conditional operator; use if and else"
    if has_comma_operator(statement):
        yield "comma operator outside for; write one statement on a line"
    is_prototype = is_declaration(statement) and not has(statement, {"="})
    if not is_prototype and any(computes_with_truth(nodes) for nodes in expressions(statement)):
        yield "arithmetic on a truth value; use if"
    if count(statement, LOGICAL) >= MAX_TESTS:
        yield f"more than {MAX_TESTS} tests in one expression; name the conditions, or split it"


def read_code(path: str) -> str:
    """The C code of a file. Of a Markdown page, all lines outside its C blocks are blank."""
    text = Path(path).read_text(encoding="utf-8")
    if not path.endswith(".md"):
        return text
    lines = []
    in_block = False
    for line in text.split("\n"):
        if line.startswith("```"):
            in_block = line.split()[0] == "```c"
            line = ""
        lines.append(line if in_block else "")
    return "\n".join(lines)


def print_figures(paths: list[str]) -> None:
    """A line counts if it has a token: blank lines, comments and #include do not."""
    n_lines = n_tokens = n_conditionals = n_several = n_assertions = 0
    for path in paths:
        code = read_code(path)
        found = list(tokens(code))
        n_lines += len({token.line for token in found})
        n_tokens += len(found)
        n_conditionals += count(found, {"?"})
        n_assertions += count(found, {"LII_ASSERT", "assert"})
        n_several += sum(1 for statement in statements(parse(code)) if count(statement, {"?"}) > 1)
    print(f"{n_lines} lines of code in {len(paths)} files, with {n_tokens / n_lines:.1f} tokens per line")
    print(f"per 1,000 lines: {1000 * n_conditionals / n_lines:.1f} conditional operators, ", end="")
    print(f"{1000 * n_several / n_lines:.1f} statements with several, {1000 * n_assertions / n_lines:.1f} assertions")


def main(arguments: list[str]) -> int:
    if arguments[:1] == ["--figures"]:
        print_figures(arguments[1:])
        return 0
    status = 0
    for path in arguments:
        for statement in statements(parse(read_code(path))):
            for fault in faults(statement):
                print(f"{path}:{statement[0].line}: error: {fault}")
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
