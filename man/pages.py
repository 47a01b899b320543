"""Makes the manual pages of section 3 and lambdainvoke-limits(7) from the headers, the table of settings and man/examples, and
lambdainvoke-triggers(7) from what the program says: `make man` after a change of one of them. The comments of the headers are the
only source of the text."""
import json
import glob
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
OUT = sys.argv[1] if len(sys.argv) > 1 else os.path.join(ROOT, "man")
DATE = "December 19, 2026"
TOKEN = re.compile(r"(?P<comment>/\*.*?\*/)|(?P<function>LI_API[^;]*;)|(?P<type>typedef[^;{]*\([^;]*;|typedef struct \w+ \{.*?\} \w+;)"
                   r"|(?P<enum>^enum \{.*?\};)|(?P<table>^#define \w+_MAP\(X\)[^\n]*(?<=\\)(?:\n[^\n]*(?<=\\))*\n[^\n]*)"
                   r"|(?P<handle>^typedef struct \w+ \w+;)|(?P<inline>^static inline [^{]*\))", re.S | re.M)
PARTS = {"runtime": "-api", **{name: "-" + name for name in "api template sqlite postgres aws kafka amqp activemq mongo".split()}}
NAME = re.compile(r"(li_\w+)\(")


def read(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as f:
        return f.read()


def escape(text):
    text = text.rstrip().replace("\\", "\\e").replace("…", "...").replace("§", "section ").replace("→", "->")
    return "\\&" + text if text[:1] in (".", "'") else text


def fill(text):
    """A sentence a line, as mdoc wants it."""
    return [escape(s) for s in re.split(r"(?<=[\w)*\"'][.!?]) +(?=\S)|(?<=[.!?]\)) +(?=\S)", " ".join(text.split())) if s]


def literal(text):
    return [".Bd -literal -offset indent"] + [escape(line) for line in text.rstrip().split("\n")] + [".Ed"]


def comment_lines(comment):
    lines = [re.sub(r"^\s*\* ?", "", line) if i else line for i, line in enumerate(comment[2:-2].split("\n"))]
    return [line.rstrip() for line in lines]


def blocks(lines):
    """A comment as (kind, value): prose, items [(name, text)], label "Errors: …"."""
    out = []
    for line in lines:
        indent = len(line) - len(line.lstrip())
        text = line.strip()
        if not text:
            out.append(("end", ""))
        elif re.match(r"(Errors|Threads|Spec|Returns|Since|Error)\b.{0,12}[:.]", text) and indent < 2:
            out.append(("label", text))
        elif out and out[-1][0] == "label" and indent >= 2:
            out[-1] = ("label", out[-1][1] + " " + text)
        elif indent >= 2 and out and out[-1][0] == "items" and indent > out[-1][2] + 4:
            name, said = out[-1][1][-1]
            out[-1][1][-1] = (name, said + " " + text)
        elif indent >= 2 and (re.match(r"[\w., *]+?\s{2,}\S", text) or out and out[-1][0] == "items"):
            parts = re.split(r"\s{2,}", text) if re.match(r"[\w., *]+?\s{2,}\S", text) else text.split(" ", 1)
            pairs = [(parts[i], parts[i + 1]) for i in range(0, len(parts) - 1, 2)]
            if out and out[-1][0] == "items":
                out[-1][1].extend(pairs)
            else:
                out.append(("items", pairs, indent))
        elif out and out[-1][0] == "prose":
            out[-1] = ("prose", out[-1][1] + " " + text)
        else:
            out.append(("prose", text))
    return [b for b in out if b[0] != "end"]


def described(lines):
    page = []
    for block in blocks(lines):
        if page:
            page.append(".Pp")
        if block[0] == "items":
            if page and page[-1] == ".Pp":
                page.pop()
            page += [".Bl -tag -width %s -offset indent -compact" % max((n.replace(" ", "x") for n, _ in block[1]), key=len)]
            for name, text in block[1]:
                page += [".It Fa " + escape(name).replace(",", " ,"), *fill(text)]
            page += [".El"]
        else:
            page += fill(block[1])
    return page


class Group:
    """A comment and the declarations right under it, as (kind, text). A blank line ends what a comment speaks of."""

    def __init__(self, lines=()):
        self.lines, self.items = list(lines), []

    def texts(self, *kinds):
        return [text for kind, text in self.items if kind in kinds]

    def functions(self):
        return [NAME.search(prototype).group(1) for prototype in self.texts("function")]

    def title(self):
        """Types when the comment stands before one, and functions; else what else there is."""
        types = [re.search(r"(?:typedef struct|\(\*)\s*(\w+)", text).group(1) for text in self.texts("type")]
        functions = [n + "()" for n in self.functions() if not types or not n.endswith("_init")]
        if self.items and self.items[0][0] == "function":
            types = []
        others = [NAME.search(text).group(1) + "()" for text in self.texts("inline")]
        others = others or [text.split()[-1].rstrip(";") for text in self.texts("handle")]
        others = others or [constants(text) for text in self.texts("table", "enum")]
        return ", ".join(types + functions or others or ["Constants"])


def constants(text):
    """LI_RUN_* of an enumeration or a table; a few names that have nothing in common as they are, and LI_OK, LI_E_* of many."""
    names = re.findall(r"\bX\((LI_\w+)", text) or re.findall(r"\b(LI_\w+)(?= =)", text)
    common = os.path.commonprefix(names).rsplit("_", 1)[0]
    if len(names) == 1 or "_" not in common and len(names) < 5:
        return ", ".join(names)
    return common + "_*" if "_" in common else names[0] + ", " + os.path.commonprefix(names[1:]) + "*"


class Header:
    def __init__(self, topic):
        self.topic, self.source = topic, read("include", "lambdainvoke", topic + ".h")
        self.top = None
        self.groups = []
        self.errors = {}            # LI_E_… -> functions
        end = 0
        for match in TOKEN.finditer(self.source):
            kind, text, gap = match.lastgroup, match.group(0), self.source[end:match.start()]
            end = match.end()
            if kind == "comment":
                start = self.source.rfind("\n", 0, match.start()) + 1
                if self.source[start:match.start()].strip():
                    continue
                if self.top is None:
                    self.top = comment_lines(text)
                else:
                    self.groups.append(Group(comment_lines(text)))
                continue
            if kind == "enum" and "_MAP(" in text:
                continue            # its table has been shown
            if not self.groups or re.search(r"\n[ \t]*\n", gap) and kind != "inline":
                self.groups.append(Group())
            if kind == "function":
                text = re.sub(r"\s+", " ", text.replace("LI_API ", "")).strip()
                if not NAME.search(text):
                    continue
            self.groups[-1].items.append((kind, re.sub(r"[ \t]+$", "", text, flags=re.M)))
        for group in self.groups:
            bare = [name for name in group.functions() if not group.lines and not name.endswith("_init")]
            if bare:
                sys.exit("include/lambdainvoke/%s.h: no comment stands over %s" % (topic, ", ".join(bare)))
            for error in re.findall(r"\bLI_E_\w+", " ".join(group.lines)):
                self.errors.setdefault(error, []).extend(n for n in group.functions() if n not in self.errors[error])

    def names(self):
        return [name for group in self.groups for name in group.functions()]

    def prototypes(self):
        return [text for group in self.groups for text in group.texts("function")]

    def summary(self):
        """What one needs the page for: the first sentence of the header."""
        text = " ".join(" ".join(self.top).split("  ")[0].split()).split(" - ", 1)[1]
        return re.split(r"[.:;](?: |$)", re.sub(r" \([A-Z]{3}-\d+\)", "", text))[0].strip()

    def opening(self):
        lines = list(self.top)
        lines[0] = lines[0].split(" - ", 1)[1]
        lines[0] = lines[0][0].upper() + lines[0][1:]
        return lines


def synopsis(prototype):
    kind, name, arguments = re.match(r"(.*?)\b(li_\w+)\((.*)\);$", prototype).groups()
    depth, current, found = 0, "", []
    for c in arguments:
        depth += (c == "(") - (c == ")")
        if c == "," and depth == 0:
            found.append(current.strip())
            current = ""
        else:
            current += c
    found.append(current.strip())
    return ['.Ft "%s"' % kind.strip(), ".Fn %s %s" % (name, " ".join('"%s"' % a for a in found))]


def table(text):
    """The rows X(NAME, value, "text" …) of a table of constants."""
    page = [".Bl -tag -width Ds -compact"]
    for name, value, texts in re.findall(r'X\((\w+), (-?\d+), ("(?:[^"\\]|\\.)*"(?:, "(?:[^"\\]|\\.)*")*)\)', text):
        words = [t.replace('\\"', '"') for t in re.findall(r'"((?:[^"\\]|\\.)*)"', texts)]
        page += [".It Dv %s Pq %s" % (name, value), *fill(": ".join(words) or "none")]
    return page + [".El"]


def body(header):
    page = described(header.opening())
    for group in header.groups:
        if not group.lines and not group.texts("type", "enum", "table"):
            continue
        page += [".Ss " + group.title(), *described(group.lines)]
        for kind, text in group.items:
            if kind == "table":
                page += table(text)
            elif kind in ("type", "enum"):
                page += literal(text)
            elif kind == "inline":
                page += literal(text.replace("static inline ", "") + ";")
        for name in (n for n in group.functions() if n.endswith("_init") and group.texts("type")):
            page += [".Pp", ".Fn %s" % name, "fills in the defaults, as the macro of the header does, for callers without macros."]
    return page


def errors(header, texts):
    if not header.errors:
        return ["None of these functions fails with a status of its own."]
    page = [".Bl -tag -width Ds"]
    for error in sorted(header.errors):
        page += [".It Bq Er %s" % error, escape(texts[error][0].upper() + texts[error][1:]) + "."]
        if header.errors[error]:
            page += [".Pq " + ", ".join(header.errors[error])]
    return page + [".El"]


def example(path, output=None):
    page = literal(read(*path))
    if output:
        page += [".Pp", "It prints:", *literal(output)]
    return page


def output_of(topic):
    path = os.path.join(ROOT, "man", "examples", topic + ".out")
    return read(path) if os.path.exists(path) else None


def metric_names():
    """The columns of lib/engine/metrics.c: what Prometheus reads, and what it is."""
    rows = re.findall(r'COLUMN\("([a-z_]+)", "(counter|gauge)", "([^"]+)",\s*\w+\)', read("lib", "engine", "metrics.c"))
    rows.append(("provisioned_concurrency_utilization", "gauge", "ProvisionedConcurrencyUtilization, 0 to 1"))
    for title in re.findall(r'"(\w+_seconds)", "([^"]+)"', read("lib", "api", "admin", "metrics.c")):
        rows.append((title[0], "histogram", title[1] + "; in what lambdainvoked answers, a histogram"))
    admin = read("lib", "api", "admin", "metrics.c")
    rows += [(name, kind, text + "; in what lambdainvoked answers, of the engine alone")
             for name, kind, text in re.findall(r'EXECUTIONS\("([a-z_]+)", "(counter|gauge)", "([^"]+)"', admin)]
    rows += [(name, kind, text + "; in what lambdainvoked answers, of each mapping")
             for name, kind, text in re.findall(r'MAPPINGS\("([a-z_]+)", "(counter|gauge)", "([^"]+)"', admin)]
    page = [".Ss Names", *fill("The text for Prometheus has these names for the engine, and with lambdainvoke_function_ in place of "
            "lambdainvoke_ and {function=NAME} those of each function. A word in capitals is the name that CloudWatch has for the same number in the namespace AWS/Lambda."),
            ".Bl -tag -width Ds"]
    for name, kind, text in rows:
        page += [".It Sy lambdainvoke_" + name, escape(text[0].upper() + text[1:]) + (", a gauge." if kind == "gauge" else ".")]
    return page + [".El"]


def page_of(header, texts):
    topic, names = header.topic, header.names()
    library = "liblambdainvoke%s, -llambdainvoke%s" % ((PARTS.get(topic, ""),) * 2)
    page = ['.\\" Made by man/pages.py from include/lambdainvoke/%s.h and man/examples/%s.c' % (topic, topic), ".Dd " + DATE,
            ".Dt LAMBDAINVOKE-%s 3" % topic.upper(), ".Os", ".Sh NAME"]
    page += [".Nm %s%s" % (n, " ," if i < len(names) - 1 else "") for i, n in enumerate(names or ["lambdainvoke-" + topic])]
    page += [".Nd " + escape(header.summary()), ".Sh LIBRARY", library, ".Sh SYNOPSIS", ".In lambdainvoke/%s.h" % topic]
    for prototype in header.prototypes():
        page += synopsis(prototype)
    page += [".Sh DESCRIPTION", *body(header), *(metric_names() if topic == "metrics" else []), ".Sh RETURN VALUES"]
    if any(p.startswith("li_status ") for p in header.prototypes()):
        page += ["Functions of type", ".Vt li_status", "return", ".Dv LI_OK", "or one of the errors below;",
                 "then outputs are untouched and everything is as before, unless the description says otherwise."]
        page += ["Other functions return what their descriptions say."] if any(
            not p.startswith("li_status ") for p in header.prototypes()) else []
    else:
        page += ["What the descriptions say."]
    page += [".Sh EXAMPLES", *example(("man", "examples", topic + ".c"), output_of(topic)), ".Sh ERRORS", *errors(header, texts)]
    near = sorted(set(re.findall(r"#include <lambdainvoke/(\w+)\.h>", header.source)) - {topic, "types"})
    page += [".Sh SEE ALSO", ".Xr lambdainvoke 3 ,", *[".Xr lambdainvoke-%s 3 ," % n for n in near], ".Xr lambdainvoked 8"]
    ids = sorted(set(re.findall(ID, header.source)), key=lambda i: (i[:3], int(i[4:])))
    page += [".Sh STANDARDS", "AWS Lambda's developer guide and API model.",
             *([".Xr lambdainvoke-semantics 7", "has the statements", ", ".join(ids) + "."] if ids else []), ".Sh HISTORY", "These functions appeared in version 0.1.", ".Sh CAVEATS",
             "A struct that begins with its size is made by its INIT macro; one of an impossible size is refused."]
    return page


# lambdainvoke(3) names the pages in this order: a title, what to say first, the headers.
READING = [
    ("Read first", "These four pages, in this order, are enough for a program that calls functions and queues events.",
     "engine function invoke event"),
    ("Inside a handler", "", "invocation stream"),
    ("When an event fails or has ended", "", "retry destination local_queue control"),
    ("For functions that sleep for days", "", "durable"),
    ("When events come from elsewhere", "", "trigger services schedule pattern permission mapping sources aws kafka schema amqp activemq mongo sample"),
    ("Versions and provisioned concurrency", "", "version"),
    ("In tests", "", "clock testing"),
    ("To see what happens", "", "status journal metrics log"),
    ("To keep events and settings on disk", "", "sqlite postgres part"),
    ("To serve the Lambda API", "", "api runtime template"),
    ("To run programs", "", "process"),
    ("To write a backend of your own", "Each backend is a table of functions that you fill in.",
     "queue store source executor allocator io contract"),
    ("Under all of them", "", "types"),
]


def map_page(headers):
    page = ['.\\" Made by man/pages.py', ".Dd " + DATE, ".Dt LAMBDAINVOKE 3", ".Os", ".Sh NAME", ".Nm lambdainvoke",
            ".Nd serverless invocation as a library", ".Sh LIBRARY", "liblambdainvoke, -llambdainvoke", ".Sh SYNOPSIS",
            ".In lambdainvoke/lambdainvoke.h", ".Sh DESCRIPTION"]
    page += fill("liblambdainvoke does what AWS Lambda does between \"an event occurred\" and \"its outcome has been dealt with\": "
                 "functions with handlers, synchronous and asynchronous invocation, queues, retries, destinations and "
                 "dead-letter queues, triggers, schedules and event source mappings, in one process, on the real clock or on a "
                 "virtual one.")
    page += [".Pp", *fill("Make an engine, register functions, then either start it with threads or drive it from your own loop. "
                          "Every struct that a caller fills in begins with its size and has an INIT macro with all defaults. "
                          "Text and bytes are a pointer and a length; LI_Z as the length means that the text ends in NUL.")]
    known = {header.topic: header for header in headers}
    for title, opening, topics in READING:
        page += [".Ss " + title, *fill(opening), ".Bl -tag -width Ds"]
        for topic in topics.split():
            summary = known.pop(topic).summary()
            page += [".It Xr lambdainvoke-%s 3" % topic, escape(summary[0].upper() + summary[1:]) + "."]
        page += [".El"]
    if known:
        sys.exit("lambdainvoke(3) has no place for %s: add it to READING in man/pages.py" % ", ".join(known))
    page += [".Ss Threads", *fill("Functions may be called from any thread unless their description says otherwise. "
             "An engine without threads is driven by one thread at a time. No lock of the library is held while it calls back."),
             ".Ss Promises", *fill("Every accepted event ends in exactly one of: succeeded, delivered to a destination or "
             "dead-letter queue, or dropped with a reason, a metric and a journal line. With the queue in memory an event lasts as long "
             "as the process; with liblambdainvoke-sqlite it is on the disk before its acceptance is told."), ".Pp",
             *fill("An event runs at least once, not exactly once: a handler can see it again after a failure whose outcome was lost. "
             "Its request id stays the same over all attempts; derive from it what you write."),
             ".Sh EXAMPLES", *literal(read("examples", "minimal", "minimal.c")), ".Sh SEE ALSO", ".Xr lambdainvoke 1 ,",
             ".Xr lambdainvoke-journal 5 ,", ".Xr lambdainvoke-limits 7 ,", ".Xr lambdainvoke-semantics 7 ,", ".Xr lambdainvoke-triggers 7 ,", ".Xr lambdainvoked 8",
             ".Sh STANDARDS",
             "AWS Lambda's developer guide and API model.", ".Sh HISTORY", "Version 0.1 is the first.", ".Sh CAVEATS",
             *fill("In-process handlers share the fate of the process: a crash there is a crash here. A handler that hangs keeps its "
                   "thread; its caller still gets the time-out, and its late result is discarded and counted.")]
    return page


def constant(path: str, name: str) -> int:
    """The value of a constant in a C file. NAME:N is the Nth unsigned number in the initializer NAME."""
    name, _, place = name.partition(":")
    text = read(path).replace("\\\n", " ")
    if place:
        return int(re.findall(r"(\d+)u", re.search(rf"#define {name} (.*)", text)[1])[int(place) - 1])
    number, shift = re.search(rf"\b{name} (?:= |UINT64_C\()?(\d+)(?: << (\d+))?", text).groups()
    return int(number) << int(shift or 0)


def fixed_limits() -> list[str]:
    lines = [".Sh FIXED LIMITS", "No setting changes the following limits.", "The limits on connections and requests are options of",
             ".Xr lambdainvoked 8 ,", "and those on the options of triggers are in", ".Xr lambdainvoke-triggers 7 ."]
    for row in (line.split("\t") for line in read("man", "fixed-limits.tsv").splitlines() if not line.startswith("#")):
        lines += [".Ss " + row[0]] if len(row) == 1 else fill(row[2].format(constant(row[0], row[1])))
    return lines


def limits_page():
    rows = re.findall(r'X\((\w+), "([^"]+)", (.*?), (.*?), (.*?),\s*"([^"]+)"\)',
                      read("lib", "engine", "base", "limits.h").replace("\\\n", "\n"), re.S)
    counted = dict(re.findall(r'\{ "([^"]+)", (LI_\w+), \w+, \w+ \}', read("lib", "engine", "config.c")))
    page = ['.\\" Made by man/pages.py from lib/engine/base/limits.h', ".Dd " + DATE, ".Dt LAMBDAINVOKE-LIMITS 7", ".Os", ".Sh NAME",
            ".Nm lambdainvoke-limits", ".Nd settings and limits of an engine", ".Sh DESCRIPTION", "Settings are read and changed by",
            ".Xr li_config_get 3", "and", ".Xr li_config_set 3 .",
            *fill("Whatever can grow has a limit here; at it the newest is refused with an error, and what was accepted stays."),
            ".Bl -tag -width Ds"]
    for _, name, standard, lowest, highest, text in rows:
        numbers = [n.strip().replace("INT32_MAX", "2147483647").replace("INT64_MAX", "9223372036854775807")
                   for n in (standard, lowest, highest)]
        numbers = [re.sub(r"INT64_C\((\d+)\)", r"\1", n) for n in numbers]
        page += [".It Va " + name, escape(text[0].upper() + text[1:]) + ".",
                 "Default %s; lowest %s, highest %s." % tuple(numbers)]
        if name in counted:
            page += ["What is in use is counted; beyond it " + ("the oldest goes." if counted[name] == "LI_OK" else
                                                                 "the newest gets\n.Er " + counted[name] + " .")]
    return page + [".El", *fixed_limits(), ".Sh SEE ALSO", ".Xr lambdainvoke 3 ,", ".Xr lambdainvoke-engine 3"]


def option_type(field):
    lowest, highest = field.get("min", 0), field.get("max", 0)
    size = "%s%s" % ("%d to " % lowest if lowest else "up to ", highest) if highest else ""
    choices = ", ".join(field.get("enum", []))
    if field["type"] == "bool":
        return "Has to be true when a form adds it." if field["required"] else "True or false."
    if field["type"] == "integer":
        return "A whole number, %d to %d." % (lowest, highest) if highest else "A whole number."
    if field["type"] == "list":
        return "A list" + (" of " + size if size else "") + (": " + choices if choices else "") + "."
    if choices:
        return "One of " + choices + "."
    name = {"arn": "An ARN", "json": "JSON", "date": "A time", "keyvalue": "An object of texts", "expression": "An expression"}.get(field["type"], "Text")
    return name + (" of %s characters" % size if size and name == "Text" else "") + "."


def option(field):
    text = ["Required."] if field["required"] and field["type"] != "bool" and "default" not in field else []
    text += [option_type(field)]
    if field.get("default") not in (None, ""):
        text += ["Default " + (field["default"] if isinstance(field["default"], str) else json.dumps(field["default"])) + "."]
    if "showIf" in field:
        text += ["Only with " + field["showIf"] + "."]
    return [".It Va " + field["name"], escape(field["label"]) + "."] + [escape(t) for t in text] + \
        ([escape(field["help"][0].upper() + field["help"][1:]) + "."] if "help" in field else [])


def trigger_kind(kind):
    common = ("qualifier", "enabled")        # said once, above
    page = [".Ss %s: %s" % (kind["kind"], escape(kind["label"]))]
    if kind["group"] == "push":
        page += ["Invokes %s." % ("asynchronously" if kind["invocationType"] == "Event" else "and waits for the answer"),
                 "Retries: " + escape(kind["retries"]) + "."]
    else:
        page += ["An event source mapping, for", ".Xr li_mapping_create 3 ;", "a console's form has these fields."]
    page += [".Bl -tag -width Ds", *sum((option(f) for f in kind["fields"] if f["name"] not in common), []), ".El"]
    if kind.get("occurrence"):
        page += [".Pp", "What happens at the source has " + escape(", ".join(
            o["name"] + (" (required)" if o["required"] else "") for o in kind["occurrence"])) + "."]
    return page


def triggers_page(tool):
    """The forms as the program tells them, which has them from the tables that options are checked by."""
    kinds = json.loads(subprocess.run([tool, "trigger", "kinds"], check=True, capture_output=True).stdout)
    page = ['.\\" Made by man/pages.py from what lambdainvoke trigger kinds prints', ".Dd " + DATE, ".Dt LAMBDAINVOKE-TRIGGERS 7", ".Os", ".Sh NAME",
            ".Nm lambdainvoke-triggers", ".Nd kinds of triggers and their options", ".Sh DESCRIPTION",
            "The options of a trigger are a JSON object:", ".Va options", "of", ".Xr li_trigger_add 3", "and", ".Xr li_trigger_put 3 ,",
            "and what", ".Ql lambdainvoke trigger add KIND FUNCTION --options JSON", "takes.",
            *fill("Of an unknown or wrong one the error says what would be right. A trigger that is added as by a console's form may "
                  "also have qualifier, a version or an alias of the function, and enabled, true or false."),
            ".Pp", ".Ic lambdainvoke trigger kinds", "prints the same as JSON."]
    for kind in kinds:
        page += trigger_kind(kind)
    return page + [".Sh SEE ALSO", ".Xr lambdainvoke 1 ,", ".Xr lambdainvoke-services 3 ,", ".Xr lambdainvoke-trigger 3"]


AREAS = [("INV", "Calls and events"), ("REL", "Reliability"), ("ESM", "Event source mappings"), ("TRG", "Triggers and schedules"),
         ("PAT", "Event patterns"), ("DUR", "Durable executions")]
ID = r"\b(?:%s)-\d+" % "|".join(area for area, _ in AREAS)


def tests_by_id():
    """Spec ids in the names of the Check tests, and of functions that try real clients: (area, number) -> names."""
    found = {}
    for folder, file_of, test_of in (("tests/suites", "*/test_*.c", r"^START_TEST\((\w+)\)"),
                                     ("tests/integration", "*.py", r"^def (test_\w+)\(")):
        files = sorted(glob.glob(os.path.join(ROOT, folder, file_of)), key=os.path.basename)
        for name in (name for f in files for name in re.findall(test_of, read(folder, f), re.M)):
            for area, numbers in re.findall(r"(?:^test|_)_?(inv|rel|trg|esm|pat|dur)((?:_\d+)+)", name):
                ids = [int(n) for n in numbers.split("_")[1:]]
                for i, number in enumerate(ids):    # trg_14_15_16: three ids, as long as they rise
                    if i and (area != "trg" or number <= ids[i - 1]):
                        break
                    found.setdefault((area.upper(), number), []).append(name)
    return found


def semantics_rows():
    """The table as it ought to be: each id that a test names, with a test of it and a sentence."""
    tests, rows, head = tests_by_id(), {}, []
    for line in read("man", "semantics.tsv").splitlines():
        if line.startswith("#"):
            head.append(line)
        else:
            id_, test, text = line.split("\t")
            area, number = id_.split("-")
            rows[(area, int(number))] = (test, text)
    for key, names in tests.items():
        test, text = rows.get(key, (None, None))
        if test not in names:
            start = "test_%s_%d_" % (key[0].lower(), key[1])
            test = next((n for n in names if n.startswith(start)), names[0])
        if not text:
            claim = re.sub(r"(?:^test|_)(?:_?and)?_?(?:inv|rel|trg|esm|pat|gs|dur)_\d+", " ", test).replace("_", " ").split()
            text = (" ".join(claim[:1]).capitalize() + " " + " ".join(claim[1:])).strip() + "."
        rows[key] = (test, text)
    rows = {key: row for key, row in rows.items() if key in tests}
    return head, [("%s-%d" % key, *rows[key]) for key in sorted(rows)]


def semantics_page(rows):
    page = ['.\\" Made by man/pages.py from man/semantics.tsv', ".Dd " + DATE, ".Dt LAMBDAINVOKE-SEMANTICS 7", ".Os", ".Sh NAME",
            ".Nm lambdainvoke-semantics", ".Nd what the library promises, and the test that shows it", ".Sh DESCRIPTION"]
    page += fill("Each statement has a number, under which tests, manual pages and the source speak of it, and the name of a test "
                 "that fails when it is not so. The file of a test is tests/suites/*/test_TOPIC.c, which make check T=TOPIC runs, or in tests/integration. What is not "
                 "listed here is not promised.")
    for area, title in AREAS:
        page += [".Ss " + title, ".Bd -ragged", ".Bl -tag -width Ds"]
        for id_, test, text in rows:
            if id_.startswith(area + "-"):
                page += [".It " + id_, *fill(text), ".Pq Li " + test.replace("_", "_\\:")]   # may be broken there
        page += [".El", ".Ed"]
    return page + [".Sh SEE ALSO", ".Xr lambdainvoke 3 ,", ".Xr lambdainvoke-limits 7"]


def ids_in_sources():
    """The ids that comments of the library speak of, with a file that does."""
    found = {}
    for top in "include", "lib":
        for folder, _, files in sorted(os.walk(os.path.join(ROOT, top))):
            if os.path.relpath(folder, ROOT).startswith(("lib/server", "lib/cli")):    # programs, not the library
                continue
            for path in (os.path.relpath(os.path.join(folder, f), ROOT) for f in sorted(files) if f.endswith((".c", ".h"))):
                for id_ in re.findall(ID, read(path)):
                    found.setdefault(id_, path)
    return found


def semantics():
    """The page, from the table brought up to date. Checking only: the table as it is must be true, and have each id that a test
    names. Either way it must have each id that a comment of the library speaks of."""
    head, rows = semantics_rows()
    unknown = ["%s (%s)" % spoken for spoken in ids_in_sources().items() if spoken[0] not in {id_ for id_, _, _ in rows}]
    if unknown:
        sys.exit("no test is named after what these files speak of: " + ", ".join(unknown))
    old = read("man", "semantics.tsv").splitlines()
    table = head + ["\t".join(row) for row in rows]
    if len(sys.argv) > 1:
        stale = sorted(set(old) - set(table))
        if stale:
            print("man/semantics.tsv has rows without their test: make man", *stale, sep="\n")
            sys.exit(1)
        lacks = sorted({line.split("\t")[0] for line in set(table) - set(old)})
        if lacks:
            print("man/semantics.tsv lacks what tests name: make man, and look at the wording of", *lacks)
            sys.exit(1)
    elif table != old:
        with open(os.path.join(ROOT, "man", "semantics.tsv"), "w", encoding="utf-8") as f:
            f.write("\n".join(table) + "\n")
    write("lambdainvoke-semantics.7", semantics_page(rows))


def operations_page():
    """The operations of the Lambda API, from the route tables. One that shares its route with another assigns its own name."""
    folder = os.path.join("lib", "api", "lambda")
    pattern = r'(?:(?:\{ |MISSING\()"(?:GET|POST|PUT|DELETE)", (?!"/_)[^,]+, |->operation = )"(\w+)"'
    routes = {name: re.findall(pattern, read(folder, name)) for name in os.listdir(os.path.join(ROOT, folder))}
    missing = sorted(routes.pop("missing.c"))
    page = ['.\\" Made by man/pages.py from lib/api/lambda', ".Dd " + DATE, ".Dt LAMBDAINVOKE-OPERATIONS 7", ".Os", ".Sh NAME",
            ".Nm lambdainvoke-operations", ".Nd supported operations of the AWS Lambda API", ".Sh DESCRIPTION",
            ".Xr lambdainvoked 8", "and programs that serve", ".Xr lambdainvoke-api 3", "support these operations:",
            ", ".join(sorted(set(sum(routes.values(), [])))) + ".", ".Pp",
            "The following operations are not supported, and return status 501 (NotImplementedException):", ", ".join(missing) + ".",
            ".Sh SEE ALSO", ".Xr lambdainvoke-api 3 ,", ".Xr lambdainvoke-routes 7 ,", ".Xr lambdainvoked 8"]
    write("lambdainvoke-operations.7", page)


def write(name, page):
    with open(os.path.join(OUT, name), "w", encoding="ascii") as f:
        f.write("\n".join(page) + "\n")


def main():
    texts = dict(re.findall(r'X\((LI_E_\w+), -?\d+, "([^"]+)"\)', read("include", "lambdainvoke", "status.h")))
    topics = sorted(f[:-2] for f in os.listdir(os.path.join(ROOT, "include", "lambdainvoke")) if f.endswith(".h") and f != "lambdainvoke.h")
    headers = [Header(topic) for topic in topics]
    for header in headers:
        write("lambdainvoke-%s.3" % header.topic, page_of(header, texts))
    write("lambdainvoke.3", map_page(headers))
    write("lambdainvoke-limits.7", limits_page())
    operations_page()
    tool = os.path.join(os.environ.get("BUILD", os.path.join(ROOT, "build")), "lambdainvoke")
    if os.path.exists(tool):                 # else the page stays as it is
        write("lambdainvoke-triggers.7", triggers_page(tool))
    semantics()


main()
