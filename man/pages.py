"""Generates the manual pages of section 3 from the comments of the public headers and man/examples, and the tables of section 7 from
the sources and from `lambdainvoke trigger kinds`. Run `make man` after you change one of these."""
import json
import glob
import os
import re
import subprocess
import sys

sys.dont_write_bytecode = True
import comments  # noqa: E402

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
OUT = sys.argv[1] if len(sys.argv) > 1 else os.path.join(ROOT, "man")
TOKEN = re.compile(r"(?P<comment>/\*.*?\*/)|(?P<function>LI_API[^;]*;)|(?P<type>typedef[^;{]*\([^;]*;|typedef struct \w+ \{.*?\} \w+;)"
                   r"|(?P<enum>^enum \{.*?\};)|(?P<table>^#define \w+_MAP\(X\)[^\n]*(?<=\\)(?:\n[^\n]*(?<=\\))*\n[^\n]*)"
                   r"|(?P<handle>^typedef struct \w+ \w+;)|(?P<inline>^static inline [^{]*\))", re.S | re.M)
PARTS = {"runtime": "-api", "stack": "-template", "project": "-template", **{name: "-" + name for name in "api template sqlite postgres aws kafka amqp activemq mongo".split()}}
NAME = re.compile(r"(li_\w+)\(")


def read(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as f:
        return f.read()


DATE = "January 10, 2027"  # of every generated page; RELEASING.md says when to change it
RULES = dict(line.split("\t")[::2] for line in read("man", "semantics.tsv").splitlines() if not line.startswith("#"))
ERROR_TEXTS = dict(re.findall(r'X\((LI_E_\w+), -?\d+, "([^"]+)"\)', read("include", "lambdainvoke", "status.h")))
RULES_IN_PLACE_MAX = 6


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
        elif re.match(r"(Errors|Threads|Spec|Returns|Error)\b.{0,12}[:.]", text) and indent < 2:
            out.append(("label", text))
        elif out and out[-1][0] == "label" and (indent >= 2 or not out[-1][1].endswith(".")):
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


def error_list(heading: str, text: str) -> list[str]:
    """A code without an explanation gets the text of li_strerror."""
    items, after = comments.read_errors(text)
    page = [escape(heading) + ":", ".Bl -bullet -compact"]
    for codes, said in items:
        if len(codes) == 1 and said[:1] in ("", "("):
            said = ERROR_TEXTS[codes[0]] + " " + said
        colon = "" if said.startswith("and ") else " :"
        page += [".It", *([".Er " + " , ".join(codes) + colon] if codes else []), *fill(said)]
    return page + [".El"] + ([".Pp", *fill(after)] if after else [])


def paragraphs(text: str) -> list[str]:
    page: list[str] = []
    for part in comments.split_paragraphs(text):
        errors = re.fullmatch(r"(Errors\b[^:.]{0,60}): (.*LI_E_.*)", part)
        page += [".Pp", *(error_list(errors[1], errors[2]) if errors else fill(part))]
    return page


def rule_list(ids: list[str]) -> list[str]:
    texts = dict.fromkeys(RULES[id_] for id_ in ids)  # rules with one test may share their text
    return [".Bl -bullet -compact", *[line for text in texts for line in (".It", *fill(text))], ".El"]


def guarantees(text: str, at_the_end: list[str]) -> list[str]:
    """Quotes the rules that a text cites. A long list would hide the next function, so it is added to at_the_end."""
    ids = comments.cited_rules(text, RULES)
    if len(ids) > RULES_IN_PLACE_MAX:
        at_the_end += ids
        return [".Pp", "The section", ".Sx STANDARDS", "lists the guarantees."]
    return [".Pp", "Related guarantees:", *rule_list(ids)] if ids else []


def declaration(text: str) -> list[str]:
    """C code that fits the page, followed by its comments as a list."""
    page = [".Bd -literal", *map(escape, comments.bare_declaration(text).split("\n")), ".Ed"]
    items = []
    for names, texts in comments.read_members(text):
        said = described([line for comment in texts for line in (*comment_lines(comment), "")])
        if said:
            items += [".It Va " + names.replace(",", " ,"), *said]
    if "{" not in text and "/*" in text:
        return page + paragraphs(" ".join(comment_lines(text[text.index("/*"):text.rindex("*/") + 2])))
    return page + ([".Bl -tag -width 4n", *items, ".El"] if items else [])


def described(lines):
    page = []
    for block in blocks(lines):
        if block[0] == "items":
            page += [".Bl -tag -width %s -offset indent -compact" % max((n.replace(" ", "x") for n, _ in block[1]), key=len)]
            for name, text in block[1]:
                page += [".It Fa " + escape(name).replace(",", " ,"), *fill(comments.without_citations(text))]
            page += [".El"]
        else:
            page += paragraphs(block[1])
    return page[1:] if page[:1] == [".Pp"] else page


class Group:
    """A comment and the declarations right under it, as (kind, text). A blank line ends what a comment speaks of."""

    def __init__(self, lines=()):
        self.lines, self.items = list(lines), []
        self.heading = ""
        if self.lines and self.lines[0].lstrip().startswith("---- "):
            self.read_divider()
        self.remarks = {}           # a declaration -> the comment that follows it on its line

    def read_divider(self) -> None:
        """A comment that begins with dashes opens a part of the header. Its first phrase is the heading."""
        text = self.lines[0].lstrip(" -")
        text = text[0].upper() + text[1:]
        self.heading = re.split("[.,:]", text)[0]
        self.lines[0] = "" if text == self.heading else text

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
                    if not gap.strip() and self.groups and self.groups[-1].items:
                        self.groups[-1].remarks[self.groups[-1].items[-1][1]] = " " + text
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
                if own := comments.OWN_COMMENTS.get(NAME.search(text)[1]):
                    self.groups.append(Group([own]))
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


def table(text):
    """The rows X(NAME, value, "text" …) of a table of constants."""
    page = [".Bl -tag -width Ds -compact"]
    for name, value, texts in re.findall(r'X\((\w+), (-?\d+), ("(?:[^"\\]|\\.)*"(?:, "(?:[^"\\]|\\.)*")*)\)', text):
        words = [t.replace('\\"', '"') for t in re.findall(r'"((?:[^"\\]|\\.)*)"', texts)]
        page += [".It Dv %s Pq %s" % (name, value), *fill(": ".join(words) or "none")]
    return page + [".El"]


def body(header, rules_at_the_end):
    """A function's prototype precedes its comment, and a type follows it."""
    page = described(header.opening()) + guarantees(" ".join(header.top), rules_at_the_end)
    for group in header.groups:
        if not group.lines and not group.texts("type", "enum", "table"):
            continue
        if group.heading:
            page += [".Ss " + group.heading]
        if group.items or not group.heading:
            page += [".Ss " + group.title()]
        for text in group.texts("function", "inline"):
            if NAME.search(text)[1] + "()" in group.title() or text.startswith("static"):
                page += declaration(text.replace("static inline ", "").rstrip(";") + ";" + group.remarks.get(text, ""))
        said = described(group.lines)
        page += [".Pp", *said] if said and not page[-1].startswith(".Ss") else said
        for kind, text in group.items:
            if kind == "table":
                page += table(text)
            elif kind in ("type", "enum"):
                page += declaration(text + group.remarks.get(text, ""))
        cited = [*group.lines, *group.texts("type", "enum"), *group.remarks.values()]
        page += guarantees(re.sub(r"\n\s*\*", " ", " ".join(cited)), rules_at_the_end)
        for text in group.texts("function"):
            name = NAME.search(text)[1]
            if name + "()" not in group.title():
                page += declaration(text)
            if name.endswith("_init") and group.texts("type"):
                page += [".Pp", ".Fn %s" % name, "sets the same defaults as the INIT macro, for languages that cannot use C macros."]
    return page


def errors(header, texts):
    if not header.errors:
        return ["These functions have no specific error codes."]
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
    engine = read("lib", "engine", "metrics.c")
    failed = dict(re.findall(r'#define FAILED_(NAME|HELP) "([^"]+)"', engine))
    rows.append((failed["NAME"], "gauge", failed["HELP"] + " (absent if unknown)"))
    rows += [(name, "histogram", text + " (a histogram)") for name, text in re.findall(r'"(\w+_seconds)", "([^"]+)"', engine)]
    admin = read("lib", "api", "admin", "metrics.c")
    rows += [(name, kind, text + " (for the whole engine; only in the /metrics route)")
             for name, kind, text in re.findall(r'EXECUTIONS\("([a-z_]+)", "(counter|gauge)", "([^"]+)"', admin)]
    scopes = {"MAPPINGS": " (for each event source mapping)", "PARTITIONS": " (for each partition, shard or queue; absent if unknown)"}
    mappings = re.findall(r'([A-Z]+)\("([a-z_]+)", "(counter|gauge)", "([^"]+)"', read("lib", "mapping", "metrics.c"))
    rows += [(name, kind, text + scopes[scope]) for scope, name, kind, text in mappings]
    page = [".Ss Names", *fill("The Prometheus text has the following metrics for the whole engine. The metrics of each function begin with "
            "lambdainvoke_function_ instead of lambdainvoke_, and have the label function. A capitalized word is the name of the same "
            "CloudWatch metric in the namespace AWS/Lambda."),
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
    if names:  # a list of all prototypes would repeat them, and delay the first description by several screens
        page += [".Pp", "Each prototype is shown below, with its description.", f"To find one, search for its name, as in /{names[0]}."]
    ids = []
    page += [".Sh DESCRIPTION", *body(header, ids), *(metric_names() if topic == "metrics" else []), ".Sh RETURN VALUES"]
    if any(p.startswith("li_status ") for p in header.prototypes()):
        page += ["Functions of type", ".Vt li_status", "return", ".Dv LI_OK", "or one of the errors below.",
                 "A call that fails changes neither its output arguments nor the engine, unless its description says otherwise."]
        page += ["The return values of the other functions are described above."] if any(
            not p.startswith("li_status ") for p in header.prototypes()) else []
    else:
        page += ["The return values are described above."]
    page += [".Sh EXAMPLES", *example(("man", "examples", topic + ".c"), output_of(topic)), ".Sh ERRORS", *errors(header, texts)]
    near = sorted(set(re.findall(r"#include <lambdainvoke/(\w+)\.h>", header.source)) - {topic, "types"})
    page += [".Sh SEE ALSO", ".Xr lambdainvoke 3 ,", *[".Xr lambdainvoke-%s 3 ," % n for n in near], ".Xr lambdainvoked 8"]
    page += [".Sh STANDARDS", "The library follows the AWS Lambda Developer Guide and the Lambda API reference.",
             ".Xr lambdainvoke-semantics 7", "names the test of each guarantee.",
             *([".Pp", *rule_list(ids)] if ids else []), ".Sh CAVEATS",
             "Initialize a struct that begins with a size member with its INIT macro.", "Functions reject a struct whose size is invalid."]
    lacking = [name for name in names if not any(name + "(" in line and line[0] != "." for line in page[:page.index(".Sh EXAMPLES")])]
    if lacking:
        sys.exit("include/lambdainvoke/%s.h: the page shows no prototype of %s" % (topic, ", ".join(lacking)))
    left = re.search(".*%s.*" % ID, "\n".join(page[:page.index(".Sh EXAMPLES")]))
    if left:
        sys.exit("include/lambdainvoke/%s.h: put the rule in parentheses, or add it to PHRASES in man/comments.py: %s" % (topic, left[0]))
    return page


# lambdainvoke(3) lists the pages in this order. Each row has a title, an introduction and the headers.
FOR_APPLICATIONS = [
    ("Read first", "These six pages are enough for most programs.", "wiring invocation engine jobs consume test"),
    ("Invoking, and all settings of a function", "", "invoke event function stream"),
    ("Retries, failed events and destinations", "", "control retry destination local_queue"),
    ("Persistent storage", "", "sqlite postgres part"),
    ("The records of a batch", "", "batch"),
    ("Durable functions", "", "durable"),
    ("Triggers and event source mappings", "",
     "trigger services schedule pattern permission mapping sources aws kafka schema amqp activemq mongo sample"),
    ("Versions, aliases and provisioned concurrency", "", "version"),
    ("Testing", "", "clock testing explore"),
    ("Errors, metrics and logs", "", "status journal history metrics log"),
    ("Running functions in child processes", "", "process"),
    ("Common types", "", "types"),
]
FOR_SERVERS = [
    ("Serving the Lambda API", "", "api runtime template stack project"),
    ("Bindings for other languages", "", "ffi"),
    ("Custom backends", "Each backend is a table of function pointers that you fill in.", "queue store source executor allocator io contract"),
]

# The functions on the pages of FOR_APPLICATIONS that only servers and bindings need.
SERVER_FUNCTIONS = """
    aws_relay_free aws_relay_new aws_relay_send durable_checkpoint durable_replay_program durable_state engine_close engine_external
    engine_get_logger explore_sdk_faults function_annotate function_create function_get_annotations function_get_attributes function_get_flags
    handler_is_there history_add http_caller_check http_choose_api init_complete init_describe init_exit init_fail_document init_get_attributes
    init_get_initialization_type init_get_log_stream invocation_defer invocation_each_variable invocation_exit invocation_extend
    invocation_hold_clock invocation_resume invocation_set_memory_used json_schema_check level_name level_parse local_queue_end_polls
    local_queue_poll log_filter_check log_filter_matches mapping_annotate mapping_get_annotations metrics_continue next next_begin next_cancel
    part_log part_open_data pattern_filter_ops postgres_cluster postgres_continue postgres_leave postgres_metrics process_end process_free
    process_get_id process_get_memory process_read process_start processes_clean respond respond_error source_finder_add trigger_each_at
    trigger_event_check trigger_kind_each trigger_kind_form trigger_preview uri_redact vtl_check
"""


def prefixed(names: str) -> list[str]:
    return ["li_" + name for name in names.split()]


def function_list(names: list[str]) -> list[str]:
    return [".Bd -ragged -compact", *[".Fn " + name + (" ," if name != names[-1] else "") for name in names], ".Ed"]


def page_list(rows: list[tuple[str, str, str]], headers: dict[str, "Header"], listed_elsewhere: set[str]) -> list[str]:
    """The pages of these rows, each with its functions. A struct's initializer is left out."""
    lines = []
    for title, opening, topics in rows:
        lines += [".Ss " + title, *fill(opening), ".Bl -tag -width Ds"]
        for topic in topics.split():
            summary = headers[topic].summary()
            names = [name for name in headers[topic].names() if name not in listed_elsewhere and not name.endswith("_init")]
            lines += [".It Xr lambdainvoke-%s 3" % topic, escape(summary[0].upper() + summary[1:]) + "."]
            if names:
                lines += function_list(names)
        lines += [".El"]
    return lines


def sorted_functions(headers: dict[str, "Header"]) -> list[str]:
    """The two sections that name every function once."""
    for_servers = set(prefixed(SERVER_FUNCTIONS))
    application_topics = [topic for row in FOR_APPLICATIONS for topic in row[2].split()]
    unplaced = set(headers) - set(application_topics) - {topic for row in FOR_SERVERS for topic in row[2].split()}
    unknown = for_servers - {name for topic in application_topics for name in headers[topic].names()}
    if unplaced or unknown:
        sys.exit("man/pages.py: correct the lists of lambdainvoke(3) for %s" % ", ".join(sorted(unplaced | unknown)))
    lines = [".Sh FUNCTIONS FOR APPLICATIONS", *fill("Most programs need about twenty of these, which the guide embedding-c.md lists.")]
    lines += page_list(FOR_APPLICATIONS, headers, for_servers)
    lines += [".Sh FUNCTIONS FOR SERVERS AND BINDINGS"]
    lines += fill("These serve lambdainvoked, the packages for other languages, and your own backends. In addition, each struct that has an "
                  "INIT macro has a function whose name ends in _init, for languages that cannot use macros.")
    lines += page_list(FOR_SERVERS, headers, set())
    lines += [".Ss On the pages for applications", ".Bl -tag -width Ds"]
    for topic in application_topics:
        names = [name for name in headers[topic].names() if name in for_servers]
        if names:
            lines += [".It Xr lambdainvoke-%s 3" % topic, *function_list(names)]
    return lines + [".El"]


def map_page(headers):
    page = ['.\\" Made by man/pages.py', ".Dd " + DATE, ".Dt LAMBDAINVOKE 3", ".Os", ".Sh NAME", ".Nm lambdainvoke",
            ".Nd serverless invocation as a library", ".Sh LIBRARY", "liblambdainvoke, -llambdainvoke", ".Sh SYNOPSIS",
            ".In lambdainvoke/lambdainvoke.h", ".Sh DESCRIPTION"]
    page += fill("liblambdainvoke runs functions inside your process the way AWS Lambda does. It provides synchronous and asynchronous "
                 "invocation, retries, destinations, dead-letter queues, triggers, schedules and event source mappings. It runs on the "
                 "system clock, or on a virtual clock that a test advances.")
    page += [".Pp", *fill("Create an engine and register functions. Then either start its worker threads or run it from your own event loop. "
                          "Every struct that a caller fills in begins with its size. Its INIT macro sets the defaults, and a struct without one needs only zeros and its size. "
                          "The short calls, such as those of wiring.h, take C strings. Most other functions take a pointer and a length. Pass LI_Z as the length of a NUL-terminated string."),
             ".Pp", *fill("The task guides, beginning with embedding-c.md, are installed in share/doc/lambdainvoke/guide.")]
    page += [".Ss Threads", *fill("Functions may be called from any thread unless their description says otherwise. "
             "Only one thread at a time may run an engine that has no worker threads. The library holds no lock while it calls a handler. "
             "A few callbacks, such as that of li_local_queue_peek_each, run under a lock, and their descriptions say so."),
             ".Ss Guarantees", *fill("Every accepted event ends in exactly one of three ways: it succeeds, it is delivered to a destination "
             "or dead-letter queue, or it is dropped. A dropped event is counted in a metric, and the journal gives the reason. "
             "The default queue keeps events in memory, so they are lost when the process ends. With liblambdainvoke-sqlite or "
             "liblambdainvoke-postgres, an event is stored before it is acknowledged."), ".Pp",
             *fill("An event runs at least once, and may run more than once, for example after a crash. Its request ID is the same in all "
             "attempts, so a handler can use it as an idempotency key."), ".Pp",
             *fill("Everything that can grow has a limit, which lambdainvoke-limits(7) lists. At a limit, new work is rejected with an "
             "error, and accepted work is kept."),
             ".Ss Compatibility", *fill("A program, script or template that follows the README, the guides and the manual pages of the "
             "previous release keeps working, and a linked program keeps running. The exception is a change from which users gain, such as a "
             "safer default, or the removal of a superseded or unsafe function. The changelog has an upgrade step for each. Anything that those pages do not show may change, including the "
             "wording of messages that do not copy AWS. Upgrade the core and the optional libraries together."), ".Pp",
             *fill("The stored data of every release keeps opening, unchanged or through a migration. A new process and one of the previous "
             "release can share a database during a rollout. The guide upgrading.md has the steps."),
             *sorted_functions({header.topic: header for header in headers}),
             ".Sh EXAMPLES", *literal(read("examples", "minimal", "minimal.c")), ".Sh SEE ALSO", ".Xr lambdainvoke 1 ,",
             ".Xr lambdainvoke-journal 5 ,", ".Xr lambdainvoke-errors 7 ,", ".Xr lambdainvoke-limits 7 ,", ".Xr lambdainvoke-semantics 7 ,",
             ".Xr lambdainvoke-triggers 7 ,", ".Xr lambdainvoked 8", ".Sh STANDARDS",
             "The library follows the AWS Lambda Developer Guide and the Lambda API reference.", ".Sh CAVEATS",
             *fill("A C handler that crashes takes the whole process down. A handler that hangs keeps its thread. Its caller still "
                   "gets a timeout error, and a late result is discarded and counted.")]
    return page


def constant(path: str, name: str) -> int:
    """The value of a constant in a C file. NAME:N is the Nth unsigned number in the initializer NAME."""
    name, _, place = name.partition(":")
    text = read(path).replace("\\\n", " ")
    if place:
        return int(re.findall(r"(\d+)u", re.findall(rf"#define {name} (.*)", text)[0])[int(place) - 1])
    number, shift = re.findall(rf"\b{name} (?:= |UINT64_C\()?(\d+)(?: << (\d+))?", text)[0]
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
            ".Nm lambdainvoke-limits", ".Nd settings and limits of an engine", ".Sh DESCRIPTION", "Read and change the settings with",
            ".Xr li_config_get 3", "and", ".Xr li_config_set 3 .",
            *fill("At a limit, new work is rejected with an error, and accepted work is kept. The defaults below are those of an "
                  "engine in memory. lambdainvoke-engine(3) has those of a stored engine, and lambdainvoke-jobs(3) those of a job queue."),
            ".Bl -tag -width Ds"]
    for _, name, standard, lowest, highest, text in rows:
        if name == "close.callbacks":  # only the C++ destructor sets it
            continue
        numbers = [n.strip().replace("INT32_MAX", "2147483647").replace("INT64_MAX", "9223372036854775807")
                   for n in (standard, lowest, highest)]
        numbers = [re.sub(r"INT64_C\((\d+)\)", r"\1", n) for n in numbers]
        text = re.sub(r"^1: ", "if set to 1, ", text).replace("; 0: ", "; the value 0 means ")
        page += [".It Va " + name, escape(text[0].upper() + text[1:]) + ".",
                 "The default is %s, and the range is %s to %s." % tuple(numbers)]
        if name in counted:
            page += ["At the limit, " + ("the oldest entry is removed." if counted[name] == "LI_OK" else "calls fail with\n.Er " + counted[name] + " .")]
    return page + [".El", *fixed_limits(), ".Sh SEE ALSO", ".Xr lambdainvoke 3 ,", ".Xr lambdainvoke-engine 3"]


def option_type(field):
    lowest, highest = field.get("min", 0), field.get("max", 0)
    size = "%s%s" % ("%d to " % lowest if lowest else "up to ", highest) if highest else ""
    choices = ", ".join(field.get("enum", []))
    if field["type"] == "bool":
        return "Must be true to add the trigger from the web console." if field["required"] else "True or false."
    if field["type"] == "integer":
        return "An integer between %d and %d." % (lowest, highest) if highest else "An integer."
    if field["type"] == "list":
        return "A list" + (" of %s items" % size if size else "") + (": " + choices if choices else "") + "."
    if choices:
        return "One of " + choices + "."
    name = {"arn": "An ARN", "json": "JSON", "date": "A timestamp", "keyvalue": "An object with string values",
            "expression": "An expression"}.get(field["type"], "A string")
    return name + (" of %s characters" % size if size and name == "A string" else "") + "."


def option_help(text: str) -> str:
    """Turns the hint of a form field into a sentence. Some hints are only an example or a unit."""
    if re.match(r"[{$]|\d{4}-|rate\(|SELECT |header\.", text):
        return f"Example: {text}."
    return f"The unit is {text}." if text in ("seconds", "minutes") else text[0].upper() + text[1:] + "."


def option(field):
    text = ["Required."] if field["required"] and field["type"] != "bool" and "default" not in field else []
    text += [option_type(field)]
    if field.get("default") not in (None, ""):
        text += ["Default: " + (field["default"] if isinstance(field["default"], str) else json.dumps(field["default"])) + "."]
    if "showIf" in field:
        text += ["Applies only with " + field["showIf"] + "."]
    return [".It Va " + field["name"], escape(field["label"]) + "."] + [escape(t) for t in text] + \
        ([escape(option_help(field["help"]))] if "help" in field else [])


def trigger_kind(kind):
    common = ("qualifier", "enabled")        # said once, above
    page = [".Ss %s: %s" % (kind["kind"], escape(kind["label"]))]
    if kind["group"] == "push":
        page += ["Invokes the function %s." % ("asynchronously" if kind["invocationType"] == "Event" else "synchronously"),
                 "Retries: " + escape(kind["retries"]) + "."]
    else:
        page += ["This is an event source mapping (see", ".Xr li_mapping_create 3 ) .", "Its form in the web console has these fields."]
    page += [".Bl -tag -width Ds", *sum((option(f) for f in kind["fields"] if f["name"] not in common), []), ".El"]
    if kind.get("occurrence"):
        page += [".Pp", "To fire triggers of this kind, pass a JSON object with these fields to POST /_lambdainvoke/occur/%s: " % kind["kind"] + escape(", ".join(
            o["name"] + (" (required)" if o["required"] else "") for o in kind["occurrence"])) + "."]
    return page


def triggers_page(tool):
    """The forms as the program tells them, which has them from the tables that options are checked by."""
    kinds = json.loads(subprocess.run([tool, "trigger", "kinds"], check=True, capture_output=True).stdout)
    page = ['.\\" Made by man/pages.py from what lambdainvoke trigger kinds prints', ".Dd " + DATE, ".Dt LAMBDAINVOKE-TRIGGERS 7", ".Os", ".Sh NAME",
            ".Nm lambdainvoke-triggers", ".Nd kinds of triggers and their options", ".Sh DESCRIPTION",
            "The options of a trigger are a JSON object.", "Pass it as", ".Va options", "to", ".Xr li_trigger_add 3", "or",
            ".Xr li_trigger_put 3 ,", "or use", ".Ql lambdainvoke trigger add KIND FUNCTION --options JSON .",
            *fill("An unknown or invalid option is an error. The web console and the command line accept two more options: "
                  "qualifier (a version or alias of the function) and enabled (true or false)."),
            ".Pp", *fill("There are no real AWS services here, so you fire a trigger by describing what happened at its source, such as an upload. "
                         "Send that description to the route that is given for each kind below, or pass it to li_trigger_occur(3). "
                         "The library turns it into the service's event."),
            ".Pp", ".Ic lambdainvoke trigger kinds", "prints this list as JSON."]
    for kind in kinds:
        page += trigger_kind(kind)
    return page + [".Sh SEE ALSO", ".Xr lambdainvoke 1 ,", ".Xr lambdainvoke-services 3 ,", ".Xr lambdainvoke-trigger 3"]


AREAS = [("INV", "Invocation"), ("REL", "Reliability"), ("ESM", "Event source mappings"), ("TRG", "Triggers and schedules"),
         ("PAT", "Event patterns"), ("DUR", "Durable executions")]
ID = r"\b(?:%s)-\d+" % "|".join(area for area, _ in AREAS)
# Numbered statements that have no test, because the library does not do what they describe.
NOT_IMPLEMENTED = [
    ("ESM-322", "A mapping does not add the member ns to the change events of a server that omits it, such as mongo-java-server."),
]


def tests_by_id():
    """Spec ids in the names of the Check tests, and of functions that try real clients: (area, number) -> names."""
    found = {}
    for folder, file_of, test_of in (("tests/suites", "*/test_*.c", r"^START_TEST\((\w+)\)"),
                                     ("tests/integration", "**/*.py", r"^def (test_\w+)\(")):
        files = sorted(glob.glob(os.path.join(ROOT, folder, file_of), recursive=True), key=os.path.basename)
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
            ".Nm lambdainvoke-semantics", ".Nd guaranteed behavior and the tests that verify it", ".Sh DESCRIPTION"]
    page += fill("Tests, manual pages and source comments refer to these statements by their numbers. Each statement names a test that "
                 "verifies it. The tests are in tests/suites/*/test_TOPIC.c (run one file with make check T=TOPIC) and in "
                 "tests/integration.")
    for area, title in AREAS:
        page += [".Ss " + title, ".Bd -ragged", ".Bl -tag -width Ds"]
        for id_, test, text in rows:
            if id_.startswith(area + "-"):
                page += [".It " + id_, *fill(text), ".Pq Li " + test.replace("_", "_\\:")]   # may be broken there
        page += [".El", ".Ed"]
    page += [".Ss Not implemented", ".Bl -tag -width Ds"]
    for ids, text in NOT_IMPLEMENTED:
        page += [".It " + ids, *fill(text)]
    return page + [".El", ".Sh SEE ALSO", ".Xr lambdainvoke 3 ,", ".Xr lambdainvoke-limits 7"]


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
    pattern = r'(?:(?:\{ |MISSING\()"(?:GET|POST|PUT|DELETE)", (?!"/_)[^,]+,\s+|->operation = )"(\w+)"'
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
    topics = sorted(f[:-2] for f in os.listdir(os.path.join(ROOT, "include", "lambdainvoke")) if f.endswith(".h") and f != "lambdainvoke.h")
    headers = [Header(topic) for topic in topics]
    for header in headers:
        write("lambdainvoke-%s.3" % header.topic, page_of(header, ERROR_TEXTS))
    write("lambdainvoke.3", map_page(headers))
    write("lambdainvoke-limits.7", limits_page())
    operations_page()
    tool = os.path.join(os.environ.get("BUILD", os.path.join(ROOT, "build")), "lambdainvoke")
    if os.path.exists(tool):                 # else the page stays as it is
        write("lambdainvoke-triggers.7", triggers_page(tool))
    semantics()


main()
