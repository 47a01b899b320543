#!/usr/bin/env python3
"""amalgamate.py FOLDER - the library as one source file for the core and one for each part, one header, and what builds them.

It reads the libraries and their folders from lib/parts.mk, and needs nothing but Python.

A file of C has names of its own that another file or a system header may have too. In one file they would meet, so these get the name of their
source behind them: each that two files declare, and each that is a single word, such as `tell` or `WORD`. What files share inside the library
becomes static, so that a compiler sees all uses of it, and so that a program can be linked of several of these files although each has a copy of
what is lowest.
"""

import re
import shutil
import sys
from collections import Counter
from functools import lru_cache
from pathlib import Path

TOKEN = re.compile(
    r"""(?P<skip>\s+|//[^\n]*|/\*.*?\*/|\\\n)|(?P<text>"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')"""
    r"""|(?P<name>[A-Za-z_]\w*)|(?P<number>\.?\d[\w.]*)|(?P<mark>->|\#\#|.)""",
    re.S,
)
DIRECTIVE = re.compile(r"^[ \t]*#(?:[^\n\\]|\\.|\\\n)*", re.M)
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]+([<"])([^>"]+)[>"].*$', re.M)
GUARD = re.compile(r"\s*(?:/\*.*?\*/\s*)?#ifndef (\w+)\n#define \1\n.*\n#endif\s*\Z", re.S)
OPENS = re.compile(r"^[ \t]*#[ \t]*(if|ifdef|ifndef|endif)\b", re.M)
KEYWORDS = {"__attribute__", "LII_FAST_TLS", "struct", "union", "enum", "inline", "const", "static", "extern", "_Thread_local", "_Atomic"}
LAST = "lib/base/os_windows.c"   # windows.h defines many common words as macros


class Source:
    """A file as tokens that are code: (kind, text, place); and what it declares at its outermost level."""

    def __init__(self, path, text):
        self.path, self.text = path, text
        self.tokens = self.scan(text)
        self.statements = list(self.split())
        self.members = self.find_members()
        self.declarations = {statement[0]: self.find_declared(statement) for statement in self.statements}

    @staticmethod
    def scan(text):
        """Directives are scanned too, but marked: their braces are no part of the code around them."""
        tokens, lines = [], [m.span() for m in DIRECTIVE.finditer(re.sub(r"/\*.*?\*/", lambda m: re.sub(r"[^\n]", " ", m[0]), text, flags=re.S))]
        i = 0
        for m in TOKEN.finditer(text):
            while i < len(lines) and lines[i][1] <= m.start():
                i += 1
            if m.lastgroup != "skip":
                within = i < len(lines) and lines[i][0] <= m.start()
                tokens.append((m.lastgroup, m[0], m.start(), within))
        return tokens

    def split(self):
        """The outermost statements, as lists of (token's number, depth of braces)."""
        statement, depth, rounds, is_body = [], 0, 0, False
        for i, (_, text, _, in_directive) in enumerate(self.tokens):
            if in_directive:
                continue
            rounds += {"(": 1, ")": -1}.get(text, 0)
            if text == "}" and rounds == 0:   # inside of (...) a macro may have been given one brace alone
                depth -= 1
            statement.append((i, depth))
            if text == "{" and rounds == 0:
                if depth == 0:
                    before = self.tokens[statement[-2][0]][1] if len(statement) > 1 else ""
                    is_body = before == ")" and not any(self.tokens[j][1] == "=" for j, d in statement if d == 0)
                depth += 1
            if depth == 0 and rounds == 0 and (text == ";" or (text == "}" and is_body)):
                yield statement
                statement, is_body = [], False

    def find_members(self):
        """Numbers of tokens that name members of structs: these have a space of their own."""
        found, braces, rounds = set(), [], 0
        code = [i for i, t in enumerate(self.tokens) if not t[3]]
        for at, i in enumerate(code):
            kind, text, _, _ = self.tokens[i]
            before = [self.tokens[j][1] for j in code[max(0, at - 2) : at]]
            rounds += {"(": 1, ")": -1}.get(text, 0)
            if text == "{" and rounds == 0:
                braces.append(bool(before) and (before[-1] in ("struct", "union") or before[0] in ("struct", "union")))
            elif text == "}" and rounds == 0:
                braces.pop()
            elif kind == "name" and braces and braces[-1] and at + 1 < len(code):
                after = self.tokens[code[at + 1]][1]
                if (after in (";", ",", "[", ":") or (after == ")" and before == ["(", "*"])) and before[-1] not in ("struct", "union", "enum"):
                    found.add(i)
        return found

    def word(self, i):
        return self.tokens[i][1]

    def declared(self, statement):
        """Returns the names that a statement declares, and whether it declares a function."""
        return self.declarations[statement[0]]

    def find_declared(self, statement: list[tuple[int, int]]) -> tuple[list[str], bool]:
        top = [i for i, depth in statement if depth == 0]
        words = [self.word(i) for i in top]
        names, is_function = [], False
        for at, (i, depth) in enumerate(statement[:-1]):
            if depth == 0 and self.word(i) in ("struct", "union", "enum"):
                after = [self.word(j) for j, _ in statement[at + 1 : at + 3]]
                if len(after) == 2 and after[1] == "{":
                    names.append(after[0])
        if "enum" in words and "{" in words:
            inner = [i for i, depth in statement if depth == 1]
            names += [self.word(i) for n, i in enumerate(inner) if self.tokens[i][0] == "name" and (n == 0 or self.word(inner[n - 1]) in ("{", ","))]
        rounds = 0
        for at, i in enumerate(top[:-1]):
            word, after = words[at], words[at + 1]
            if word == "(":
                rounds += 1
            elif word == ")":
                rounds -= 1
            elif self.tokens[i][0] == "name" and word not in KEYWORDS:
                if rounds == 0 and after == "(" and words[at + 2 : at + 3] != ["*"]:
                    is_function = True
                    names.append(word)
                    break
                if rounds == 0 and after in ("=", ";", ",", "[", "__attribute__", "LII_FAST_TLS"):
                    names.append(word)
                elif rounds == 1 and words[at - 1] == "*" and words[at - 2] == "(" and after in (")", "["):
                    names.append(word)
                    break
            if word == "=" and rounds == 0 and "," not in words[at:]:
                break
        return names, is_function


@lru_cache(maxsize=None)
def read_source(root: Path, file: str) -> Source:
    """Parses each file once. The libraries share the result, so callers must not modify it."""
    return Source(file, (root / file).read_text("utf-8"))


def changed(source, names, before, left_out):
    """The text with names changed, texts put before tokens, and without some statements."""
    out, last = [], 0
    left_out = {statement[0][0]: statement[-1][0] for statement in left_out}
    until = -1
    for i, (kind, text, place, in_directive) in enumerate(source.tokens):
        if i in left_out:
            until = left_out[i]
            out.append(source.text[last:place])
        if i <= until:
            last = place + len(text)
            continue
        if i in before:
            out += [source.text[last:place], before[i]]
            last = place
        if kind == "name" and text in names and i not in source.members and (i == 0 or source.word(i - 1) not in (".", "->")):
            if in_directive and INCLUDE.match(source.text, source.text.rfind("\n", 0, place) + 1):
                continue
            if not in_directive and source.word(i - 4) == "offsetof":   # there it is a macro's parameter
                continue
            out += [source.text[last:place], names[text]]
            last = place + len(text)
    return "".join(out) + source.text[last:]


class Amalgam:
    """One source file: of some sources with all headers that they include."""

    def __init__(self, root, lowest, files):
        self.root, self.lowest, self.files, self.sources = root, lowest, sorted(lowest + files, key=lambda file: file == LAST), {}
        self.done, self.system = set(), []
        self.stem_counts = Counter(Path(file).stem for file in self.files)
        for file in self.files:
            self.read(file)
        self.static_macros = {
            m[1] for s in self.sources.values() for m in re.finditer(r"#define (\w+)(?:\([^)]*\))?(?:\s|\\\n)+(?:__attribute__\(\(.*?\)\) )?static\b", s.text)
        }
        self.shared = self.find_shared()
        self.rivals = self.find_rivals()
        self.counts = self.count_names()
        self.tags = {tag for file, s in self.sources.items() if self.is_header(file) for tag in re.findall(r"\bstruct (\w+) \*", s.text)}

    def read(self, file):
        if file in self.sources:
            return
        self.sources[file] = read_source(self.root, file)
        for kind, name in INCLUDE.findall(self.sources[file].text):
            if kind == '"':
                self.read("lib/" + name)

    def is_header(self, file):
        return file.endswith(".h")

    def count_names(self):
        """In how many files each outermost name is declared; those of headers are everywhere."""
        counts = Counter()
        for file, source in self.sources.items():
            names = set()
            for statement in source.statements:
                names.update(source.declared(statement)[0])
            for name in names:
                counts[name] += 2 if self.is_header(file) else 1
        return counts

    def find_shared(self):
        """What headers declare and a source defines, in plain words or by a macro that names it; the rest stays extern."""
        declared, defined = set(), set()
        for file, source in self.sources.items():
            defined.update(text for kind, text, _, in_directive in source.tokens if kind == "name" and in_directive)
            for statement in source.statements:
                names, is_function = source.declared(statement)
                words = {source.word(i) for i, depth in statement if depth == 0}
                if "static" in words or "typedef" in words or not (is_function or words & {"extern", "="}):
                    continue
                if self.is_header(file) and "LI_API" not in words:
                    declared.update(names)
                if "{" in words if is_function else "extern" not in words:
                    defined.update(names)
        return declared & defined

    def seen_by(self, file, seen=None):
        """A file with all headers that it includes."""
        seen = set() if seen is None else seen
        if file not in seen:
            seen.add(file)
            for kind, name in INCLUDE.findall(self.sources[file].text):
                if kind == '"':
                    self.seen_by("lib/" + name, seen)
        return seen

    def find_rivals(self):
        """Functions of headers that are called as a type of another header, which nobody includes beside it: where each is declared."""
        functions, types = {}, set()
        for file, source in self.sources.items():
            for statement in source.statements if self.is_header(file) else []:
                names, is_function = source.declared(statement)
                if source.word(statement[0][0]) == "typedef":
                    types.update(names)
                elif is_function:
                    functions[names[0]] = file
        return {name: file for name, file in functions.items() if name in types}

    def own_names(self, file):
        """The names to change in a file: its own ones that are not alone, and rivals that it means."""
        seen = self.seen_by(file) if self.rivals else ()
        changed = {name: f"{name}_of_{Path(header).stem}" for name, header in self.rivals.items() if header in seen}
        return changed if self.is_header(file) else {**changed, **self.own_local_names(file)}

    def own_local_names(self, file):
        source, own = self.sources[file], set()
        for statement in source.statements:
            names, _ = source.declared(statement)
            words = {source.word(i) for i, depth in statement if depth == 0}
            if "static" in words or "typedef" in words or "{" in words and words & {"struct", "union", "enum"} or words & self.static_macros:
                own.update(names)
        room, stem = Path(file).parent.name, Path(file).stem
        met = {name for name in own if (self.counts[name] > 1 or "_" not in name and name not in self.tags) and not name.startswith("lii_")}
        is_alone = self.stem_counts[stem] == 1
        return {name: f"{name}_{stem}" if is_alone and f"{name}_{stem}" not in self.counts else f"{name}_{room}_{stem}" for name in met}

    def made_static(self, file):
        """The places of a `static`: before what files share, wherever it is declared."""
        source, before = self.sources[file], {}
        for statement in source.statements:
            words = {source.word(i) for i, depth in statement if depth == 0}
            if not words & {"static", "typedef"} and not words & self.static_macros and set(source.declared(statement)[0]) & self.shared:
                before[statement[0][0]] = "static "
        return before

    def public(self, file):
        """Public functions of the lowest files: a part has the core's."""
        source = self.sources[file]
        if file in self.lowest:
            for statement in source.statements:
                names, is_function = source.declared(statement)
                if is_function and source.word(statement[-1][0]) == "}" and names[0].startswith("li_"):
                    yield statement

    def write(self, file, is_always=True):
        """A file with what it includes in the places where that is included first. is_always: no #if surrounds the file itself."""
        source = self.sources[file]
        names = self.own_names(file)
        text = changed(source, names, self.made_static(file), self.public(file))
        text = re.sub(r"^static extern ", "static ", text, flags=re.M).replace(', visibility("hidden")', "").replace(' __attribute__((visibility("hidden")))', "")
        depth, out, last = 0, [], 0
        is_guarded = self.is_header(file) and GUARD.match(text)
        for m in re.finditer(f"{INCLUDE.pattern}|{OPENS.pattern}", text, re.M):
            if m[3]:
                depth += -1 if m[3] == "endif" else 1
                continue
            out.append(text[last : m.start()])
            last = m.end()
            is_certain = is_always and depth == (1 if is_guarded else 0)
            if m[1] == "<":
                if m[2].startswith("lambdainvoke/"):
                    continue
                if is_certain:
                    self.system.append(m[2])
                else:
                    out.append(f"#pragma GCC visibility push(default)\n{m[0]}\n#pragma GCC visibility pop")
            elif "lib/" + m[2] not in self.done:
                header = "lib/" + m[2]
                if is_certain and GUARD.match(self.sources[header].text):
                    self.done.add(header)
                out.append(self.write(header, is_certain))
        out.append(text[last:])
        text = "".join(out)
        if not self.is_header(file):
            open_macros = set()
            for m in DIRECTIVE.finditer(source.text):
                if d := re.match(r"[ \t]*#(define|undef) (\w+)", m[0]):
                    (open_macros.add if d[1] == "define" else open_macros.discard)(d[2])
            text += "".join(f"#undef {names.get(name, name)}\n" for name in sorted(open_macros))
        return f"\n/* ---- {file} */\n{text.strip()}\n"

    def headers(self, file):
        """Those that a source includes in any case, each once."""
        depth, found = 0, []
        for m in re.finditer(f"{INCLUDE.pattern}|{OPENS.pattern}", self.sources[file].text, re.M):
            if m[3]:
                depth += -1 if m[3] == "endif" else 1
            elif m[1] == '"' and depth == 0:
                found.append("lib/" + m[2])
        return [h for h in found if GUARD.match(self.sources[h].text)]

    def all(self):
        """Headers first: what one of them makes static has to be said before any source defines it."""
        body = ""
        for file in self.files:
            for header in self.headers(file):
                if header not in self.done:
                    self.done.add(header)
                    body += self.write(header)
        body += "".join(self.write(file) for file in self.files)
        system = "".join(f"#include <{name}>\n" for name in sorted(set(self.system)))
        return system, body


def joined_headers(root, names):
    done, system = set(), set()

    def write(name):
        if name in done:
            return ""
        done.add(name)

        def included(m):
            if m[2].startswith("lambdainvoke/"):
                return write(m[2])
            if m[2] == "pthread.h":   # which is conditional
                return m[0]
            system.add(m[2])
            return ""

        return INCLUDE.sub(included, (root / "include" / name).read_text("utf-8")).strip() + "\n\n"

    body = "".join(write(name) for name in names)
    return "".join(f"#include <{name}>\n" for name in sorted(system)), body


QUIET = """#if defined __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-function"
#pragma GCC diagnostic ignored "-Wunused-const-variable"
"""
SECOND_LINE = "#line 3 /* This turns off gcc's check of the indentation, which is very slow in a large file. A pragma only hides its result. */\n"
PROLOGUE = """#ifndef _FILE_OFFSET_BITS
#define _FILE_OFFSET_BITS 64
#endif
#if defined __MINGW32__ && !defined __clang__ /* gcc checks formats against Microsoft's printf, but MinGW's own is used */
#pragma GCC diagnostic ignored "-Wformat"
#pragma GCC diagnostic ignored "-Wformat-extra-args"
#endif
"""
PLAIN = """#if defined __GNUC__
#pragma GCC diagnostic pop
#endif
"""


def headers(root):
    """All public headers in the order of lambdainvoke.h; those of contract suites stay with the sources."""
    folder = root / "include/lambdainvoke"
    return sorted((p.stem for p in folder.glob("*.h") if p.stem != "contract"), key=lambda name: (name != "lambdainvoke", name))


def save(path: Path, text: str) -> None:
    path.write_bytes(text.encode())


def write_header(root, path, said):
    system, body = joined_headers(root, [f"lambdainvoke/{name}.h" for name in headers(root)])
    api = re.search(r"#ifdef __GNUC__\n#define LI_API .*?#endif\n", body, re.S)[0]
    save(
        path,
        f"/* lambdainvoke.h - all public headers of {said}#ifndef LAMBDAINVOKE_SINGLE_H\n#define LAMBDAINVOKE_SINGLE_H\n\n{system}\n"
        f"#ifndef LI_API\n{api}#elif defined __GNUC__ /* -DLI_API=static, for one file that includes lambdainvoke.c: it does not use all of it */\n"
        f'#pragma GCC diagnostic ignored "-Wunused-function"\n#endif\n{QUIET}#endif\n\n{body.replace(api, "")}{PLAIN}#endif\n'
    )


def write_source(root, path, what, lowest, files, said):
    system, body = Amalgam(root, lowest, files).all()
    save(
        path,
        f"/* {path.name} - {what} of {said}{SECOND_LINE}#ifndef _GNU_SOURCE\n#define _GNU_SOURCE 1\n#endif\n{PROLOGUE}{system}\n"
        f'#include "lambdainvoke.h"\n\n{QUIET}#pragma GCC visibility push(hidden)\n#endif\n'
        f"{body}\n#if defined __GNUC__ /* gcc warns of what is static by what holds at a file's end, so that stays */\n#pragma GCC visibility pop\n#endif\n"
    )


def write_build(template, path, values):
    text = template.read_text("utf-8")
    for name, value in values.items():
        text = text.replace(f"@{name}@", value)
    save(path, text)


def libraries(root: Path) -> list[tuple[str, list[str], list[str], list[str], list[str]]]:
    """For the core and each part: its name, the parts that it uses, its packages, the core's sources that it has a copy of, and its sources."""
    text = (root / "lib/parts.mk").read_text("utf-8")

    def sources(folders: list[str]) -> list[str]:
        return sorted(p.relative_to(root).as_posix() for f in folders for pattern in ("*.c", "*/*.c") for p in (root / f).glob(pattern))

    def listed(variable: str) -> list[str]:
        folders, files = re.findall(rf"^{variable} := \$\(call sources_in,(.*)\)(.*)", text, re.M)[0]
        return sources([f"lib/{folder}" for folder in folders.split()]) + files.split()

    found = [("core", [], [], [], listed("CORE_SRC"))]
    for row in re.findall(r"^define PARTS_TABLE\n(.*?)^endef", text, re.M | re.S)[0].replace("$(MONGOC)", "libmongoc-1.0").splitlines():
        name, folder, uses, needs, may = (cell.split() for cell in row.split("|")[:5])
        found.append((name[0], uses, needs + may, listed("LOW_SRC"), sources(folder)))
    return found


def write_forwarding_headers(root: Path, folder: Path) -> None:
    """Programs that were written for the installed library include <lambdainvoke/NAME.h>."""
    folder.mkdir(parents=True, exist_ok=True)
    for name in headers(root):
        save(folder / f"{name}.h", '#include "../../lambdainvoke.h"\n')


def write_wrapper(root: Path, folder: Path) -> None:
    """lambdainvoke.hpp gets the C++ headers that it includes. The others, such as test.hpp, are copied."""
    sources = {path.name: path.read_text("utf-8") for path in (root / "include/lambdainvoke").glob("*.hpp")}

    def inline(name: str) -> str:
        save(folder / "include/lambdainvoke" / name, '#include "../../lambdainvoke.hpp"\n')
        return re.sub(r"#include <lambdainvoke/(\w+\.hpp)>\n", lambda match: inline(match[1]), sources.pop(name, ""))

    wrapper = re.sub(r"#if __has_include.*?#endif\n", "", inline("lambdainvoke.hpp"), flags=re.S)  # lambdainvoke.h has all headers
    save(folder / "lambdainvoke.hpp", re.sub(r"<lambdainvoke/\w+\.h>", '"lambdainvoke.h"', wrapper))
    for name, text in sources.items():
        save(folder / "include/lambdainvoke" / name, text)


def main():
    folder, here, root = Path(sys.argv[1]), Path(__file__).parent, Path(__file__).resolve().parents[2]
    version = re.search(r'LI_VERSION_TEXT "(.*)"', (root / "include/lambdainvoke/types.h").read_text("utf-8"))[1]
    said = f"liblambdainvoke {version}, made by `make amalgamation` from its sources. MIT license: see LICENSE. */\n"
    folder.mkdir(parents=True, exist_ok=True)
    write_header(root, folder / "lambdainvoke.h", said)
    write_forwarding_headers(root, folder / "include/lambdainvoke")
    write_wrapper(root, folder)
    cmake, meson = [], []
    for part, uses, packages, lowest, files in libraries(root):
        if part == "core":
            write_source(root, folder / "lambdainvoke.c", "the core", lowest, files, said)
            continue
        write_source(root, folder / f"lambdainvoke-{part}.c", f"the part `{part}`", lowest, files, said)
        cmake.append(f'lambdainvoke_part({part} "{";".join(uses)}" "{";".join(packages)}")')
        meson.append(f"  {[part, uses, packages]},")
    write_build(here / "CMakeLists.txt.in", folder / "CMakeLists.txt", {"VERSION": version, "PARTS": "\n".join(cmake)})
    write_build(here / "meson.build.in", folder / "meson.build", {"VERSION": version, "PARTS": "\n".join(meson)})
    shutil.copy(root / "LICENSE", folder)


if __name__ == "__main__":
    main()
