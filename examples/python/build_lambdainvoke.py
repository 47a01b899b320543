"""The extension module: what lambdainvoke.h declares, read from that file, and the library itself."""

import re
import shlex
import subprocess
import sys
import sysconfig
from pathlib import Path

from cffi import FFI

HERE = Path(__file__).resolve().parent
SINGLE = HERE / "single"
SOURCES = ["single/lambdainvoke.c"]

# What the engine calls, in Python.
CALLBACKS = """
extern "Python" int32_t lambdainvoke_run(li_invocation *invocation, void *user, const char *payload, size_t size, const char *names,
                                       const char *client_context);
extern "Python" void lambdainvoke_release(void *user);
extern "Python" void lambdainvoke_done(void *user, li_status status, const li_invoke_result *result, const li_error *err);
extern "Python" void lambdainvoke_answered(void *user, const li_trigger_answer *answer);
extern "Python" void lambdainvoke_peeked(void *user, const li_local_message *message);
int32_t lambdainvoke_handler(li_invocation *invocation, void *environment, void *user);
"""
HANDLER = """
#include "lambdainvoke.h"
#include <stdio.h>

static int32_t lambdainvoke_run(li_invocation *invocation, void *user, const char *payload, size_t size, const char *names,
                                const char *client_context);

static int32_t lambdainvoke_handler(li_invocation *invocation, void *environment, void *user)
{
    char names[400];
    size_t size;
    const char *payload = li_invocation_get_payload(invocation, &size);

    (void)environment;
    snprintf(names, sizeof names, "%s %s %s", li_invocation_get_request_id(invocation), li_invocation_get_version(invocation),
             li_invocation_get_invoked_arn(invocation));
    return lambdainvoke_run(invocation, user, payload, size, names, li_invocation_get_client_context(invocation, NULL));
}
"""


def declarations(header: str) -> str:
    """The header as cffi reads it: without directives, and with its constants."""
    header = re.sub(r"/\*.*?\*/", " ", header, flags=re.S)
    here = set(re.findall(r"^static inline [^{;]*?(li_\w+)\(", header, re.M))
    header = re.sub(r"^static inline ([^{;]*?)\n\{.*?\n\}", r"\1;", header, flags=re.S | re.M)
    numbers = re.findall(r"^#define (LI_\w+)[ \t]+(?:\(|U?INT64_|-?\d)[^\"{\n\\]*$", header, re.M)
    header = re.sub(r"^[ \t]*#[ \t]*(include|pragma)\b.*$", "", header, flags=re.M)
    compiler = shlex.split(sysconfig.get_config_var("CC") or "cc")[:1]
    try:
        text = subprocess.run(
            [*compiler, "-E", "-P", "-undef", "-x", "c", "-DLI_API=", "-DUINT64_C(x)=x", "-DINT64_C(x)=x", "-"],
            input=header, capture_output=True, text=True, check=True,
        ).stdout
    except FileNotFoundError:
        sys.exit(f"lambdainvoke: there is no compiler ({compiler[0]}). Install one, or a wheel of lambdainvoke, which needs none.")
    text = re.sub(r"__attribute__\s*\(\(.*?\)\)", "", text)
    for source in SOURCES:
        here.update(re.findall(r"^\w[\w *]*?\b(li_\w+)\(", (HERE / source).read_text(), re.M))
    text = re.sub(r"^[ \t]*\w[^;{}()]*?\b(li_\w+)\([^;{}]*\);", lambda m: m[0] if m[1] in here else "", text, flags=re.M)
    return (
        "typedef ... pthread_cond_t;\ntypedef ... pthread_mutex_t;\n" + text + CALLBACKS
        + "".join(f"#define {name} ...\n" for name in dict.fromkeys(numbers) if not name.endswith("_INIT"))
    )


ffi = FFI()
ffi.cdef(declarations((SINGLE / "lambdainvoke.h").read_text()))
ffi.set_source(
    "lambdainvoke._lambdainvoke",
    HANDLER,
    sources=SOURCES,
    include_dirs=["single"],
    extra_compile_args=["-g0", "-fvisibility=hidden", "-ffunction-sections", "-fdata-sections"],
    extra_link_args=["-Wl,--gc-sections", "-Wl,--exclude-libs,ALL", "-s"],
    libraries=["m"],
    py_limited_api=True,
)
