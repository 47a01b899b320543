"""Takes apart the comments and declarations of the public headers, so that pages.py can set them as lists. It writes no mdoc."""

from __future__ import annotations

import re
import textwrap

RULE = r"\b(?:INV|REL|ESM|TRG|PAT|DUR)-\d+"
# Such as "INV-213, 214, 250..254" or "DUR-3 to 7".
CITATION = rf"{RULE}(?:(?:,\s*|\.\.| to )(?:{RULE}|\d+\b))*"
# A rule that is a part of its sentence needs words of its own.
PHRASES = {
    "any form of INV-120": "a function's name, partial ARN or full ARN, with or without a qualifier",
    "a key as INV-235": "the key that Lambda gives it",
    "INV-219's time lines": "Lambda's retry times",
}
# In their header, these functions follow a comment that is not about them.
OWN_COMMENTS = {
    "li_invocation_get_deadline_ms": "Get the time at which the invocation times out, or the milliseconds until then. Threads: those of the handler.",
    "li_invocation_get_engine": "Get the engine that runs the invocation. Threads: those of the handler.",
}
SELF_EVIDENT_CODES = {"LI_E_NOMEM", "LI_E_NOT_FOUND"}
CODES = r"LI_E_\w+(?:(?:, | or | and )LI_E_\w+)*"
OTHERS = r"(?:errors|those|the others|the errors) of |as li_|what the "
CODE_COLUMNS = 72


def cited_rules(text: str, known: dict[str, str]) -> list[str]:
    """Returns the IDs of the known rules that a text cites, each once."""
    found: list[str] = []
    for citation in re.findall(CITATION, _with_phrases(text)):
        area, previous = "", 0
        for joint, named, number in re.findall(r"(\.\.| to )?(?:([A-Z]{3})-)?(\d+)", citation):
            area = named or area
            first = previous if joint else int(number)
            previous = int(number)
            found += [f"{area}-{each}" for each in range(first, previous + 1)]
    return [each for each in dict.fromkeys(found) if each in known]


def _with_phrases(text: str) -> str:
    text = " ".join(text.split())
    for phrase, words in PHRASES.items():
        text = text.replace(phrase, words)
    return text


def without_citations(text: str) -> str:
    text = re.sub(rf" ?\({CITATION}\)|; {CITATION}(?=\))", "", _with_phrases(text))
    return re.sub(rf"(?:\bSpec: |^|(?<=\. )){CITATION}[^.]*\.? ?", "", text).strip()


def split_paragraphs(text: str) -> list[str]:
    """The errors and the threads begin a paragraph, wherever they stand in a line."""
    parts = re.split(r"(?<=\.) (?=Errors\b[^:.]{0,60}:|Threads:)", without_citations(text))
    return [part for part in parts if part]


def split_outside_parentheses(pattern: str, text: str) -> list[str]:
    return re.split(rf"(?:{pattern})(?![^()]*\))", text)


def read_errors(text: str) -> tuple[list[tuple[list[str], str]], str]:
    """Returns the items after "Errors:", each as its codes and its explanation, and the sentences that follow the last one."""
    parts: list[str] = []
    for clause in split_outside_parentheses(rf"[;.] (?=LI_E_)|; (?={OTHERS})", text):
        parts += split_outside_parentheses(r"(?<=[a-z)]), (?=LI_E_)", clause)
    parts[-1], *after = split_outside_parentheses(r"(?<=\.) ", parts[-1])
    items = []
    for part in parts:
        codes = re.match(CODES, part)
        names = re.findall(r"LI_E_\w+", codes[0]) if codes else []
        said = part[codes.end() if codes else 0 :].lstrip(":,; ").rstrip(".")
        if not said or re.fullmatch(r"\([^()]*\)", said):  # a remark in parentheses is about the last code
            items += [([name], "") for name in names[:-1]]
            names = names[-1:]
        elif SELF_EVIDENT_CODES.intersection(names[:-1]):  # in "A, B cause: effect", they share only the effect
            effect = said.partition(": ")[2]
            items += [([name], f"({effect})" if effect else "") for name in names[:-1]]
            names = names[-1:]
        items.append((names, said))
    return items, " ".join(after)


def bare_declaration(text: str) -> str:
    """Returns C without its comments, in lines that fit the page. An enumeration gets a line for each constant."""
    code = " ".join(re.sub(r"/\*.*?\*/", "", text, flags=re.S).split())
    lines = [code]
    if braces := re.fullmatch(r"(.*?\{) ?(.*?) ?(\}[^}]*)", code):
        members = re.split(r"(?<=,) " if code.startswith("enum") else r"(?<=;) ", braces[2])
        lines = [braces[1], *("    " + member for member in members), braces[3]]
    return "\n".join(map(_wrap, lines))


def _wrap(line: str) -> str:
    """Breaks a line after a comma, or before the first parameter if that does not fit."""
    indent = " " * (len(line) - len(line.lstrip()) + 4)
    glued = re.sub(r"(?<!,) ", "\0", line)
    if len(glued.partition(" ")[0]) > CODE_COLUMNS:
        glued = re.sub(r"\((?!\*)", "( ", glued, count=1)
    return textwrap.fill(glued, CODE_COLUMNS, subsequent_indent=indent, break_long_words=False).replace("\0", " ")


def _name_members(code: str) -> str:
    names = re.findall(r"\(\*(\w+)\)\(", code)[:1] or re.findall(r"(LI_\w+) =", code)
    return ", ".join(names or re.findall(r"(\w+)(?:\[[^]]*\])?\s*(?:[,;]|$)", code))


def read_members(text: str) -> list[tuple[str, list[str]]]:
    """Returns the names and the comments of the members that have one. A comment on its own line belongs to the next member."""
    members: list[tuple[str, list[str]]] = []
    waiting: list[str] = []
    # A line of code goes on while a parenthesis is open.
    for gap, comment, code in re.findall(r"(\s*)(?:(/\*.*?\*/)|((?:\((?:[^()]|\([^()]*\))*\)|[^\n/]|/(?!\*))+))", text.partition("{")[2], re.S):
        if code:
            members.append((_name_members(code), waiting))
            waiting = []
        elif "\n" in gap or not members:
            waiting.append(comment)
        else:
            members[-1][1].append(comment)
    return [(names, comments) for names, comments in _join_pairs(members, text) if comments]


def _join_pairs(members: list[tuple[str, list[str]]], text: str) -> list[tuple[str, list[str]]]:
    """A method without a comment shares the one before it if that names it, as with lock and unlock."""
    joined = members[:1]
    for name, comments in members[1:]:
        previous, shared = joined[-1]
        is_method = f"(*{name})" in text
        if is_method and not comments and re.search(rf"\b{name}\b", " ".join(shared)):
            joined[-1] = (f"{previous}, {name}", shared)
        else:
            joined.append((name, comments))
    return joined
