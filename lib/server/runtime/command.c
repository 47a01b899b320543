/* command.c - builds the command that starts a function's runtime or one of its extensions: an interpreter with a
 * runtime client, a bootstrap file, or the command of --runtime, behind the function's wrapper script. process.c and
 * replay.c call it. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/runtime/debug.h"

#define LENIENT_ADVICE ". To run it here anyway, start lambdainvoked with --lenient"
#define MODULE_SYNTAX_ADVICE \
    "AWS does not detect ES module syntax in a .js file. Rename the file to .mjs, or add \"type\": \"module\" to package.json" LENIENT_ADVICE

const char *command_advice(const char *output, size_t len)
{
    static const char *const table[][2] = {
        { "ERR_REQUIRE_ESM",
          "AWS turns off require() of ES modules. Use import, or add NODE_OPTIONS=--experimental-require-module to the function's "
          "environment variables" LENIENT_ADVICE },
        { "Cannot use import statement outside a module", MODULE_SYNTAX_ADVICE },
        { "Unexpected token 'export'", MODULE_SYNTAX_ADVICE },
        { "Runtime.NodeJsExit",
          "AWS fails an async handler whose promise is still pending when Node.js has nothing left to do. "
          "Make every path resolve or reject it" LENIENT_ADVICE },
        { "Streaming does not support non-async handlers",
          "AWS ends the response stream when a streaming handler returns no promise. Make the handler async, "
          "and await the end of the stream" LENIENT_ADVICE },
        { "does not \"opens java.util\" to unnamed module",
          "From java17 on, AWS does not allow reflection into java.util. Add JAVA_TOOL_OPTIONS=--add-opens=java.base/java.util=ALL-UNNAMED "
          "to the function's environment variables" LENIENT_ADVICE },
        { "callback-based function handlers",
          "aws-lambda-ric 4 refuses handlers that take a callback, although AWS runs them up to nodejs22.x. "
          "Uninstall it to use the built-in client, or run `npm install -g aws-lambda-ric@3`" },
        { "rapid-client.node",
          "aws-lambda-ric cannot load its native module. Uninstall it to use the built-in client, or install cmake, autoconf, libtool and g++ "
          "and run `npm rebuild -g --ignore-scripts=false aws-lambda-ric`" },
        { "attempted relative import",
          "As on AWS, the folder that CodeUri names is not a Python package, so a relative import cannot reach or leave it. "
          "Use an absolute import, and move modules from outside that folder into it or into a layer" },
        { "No module named debugpy", "--debug needs debugpy in the function's Python: run `pip install debugpy`" },
        { "No module named 'boto",
          "AWS's Python runtime includes boto3, but lambdainvoked does not: run `pip install boto3`" }
    };
    size_t i;

    for (i = 0; i < sizeof table / sizeof table[0]; i++)
        if (memmem(output, len, table[i][0], strlen(table[i][0])))
            return table[i][1];
    return NULL;
}

/* A program in the function's code or in a layer. For go1.x, the handler is its name. */
static int command_own(const process_spec *of, char ***arguments, char *why, size_t size)
{
    const char *name = strcmp(of->runtime, "go1.x") == 0 ? of->handler : "bootstrap";
    const char *problem;
    const char *const folders[][2] = { { of->folder, of->task_root }, { of->merged, of->opt } };
    char path[PATH_TEXT];
    size_t i;

    for (i = 0; i < 2 && folders[i][0][0]; i++) {
        if (snprintf(path, sizeof path, "%s/%s", folders[i][0], name) >= PATH_TEXT || access(path, F_OK) != 0)
            continue;
        problem = machine_check_program(path);
        if (problem)
            snprintf(why, size, "Error: fork/exec %.2000s/%.100s: %s", folders[i][1], name, problem);
        else if (of->debug_port && debugger_add_delve(of, path, arguments, why, size) != 0)
            return -1;
        *arguments = list_add(*arguments, "%s/%s", folders[i][1], name);
        return problem ? -1 : 0;
    }
    snprintf(why, size, "Error: Couldn't find valid bootstrap(s): [%.2000s/%.100s /opt/%.100s]", of->task_root, name,
             name);
    return -1;
}

static const struct {
    const char *pattern;
    int (*make)(const process_spec *of, char ***arguments, char *why, size_t size);
    int (*find)(const process_spec *of, char out[PATH_TEXT]); /* the interpreter; NULL: no interpreter */
    const char *interpreter;                                  /* its usual name */
} languages[] = { { "python3*", command_python, command_find_python, "python3" },
                  { "nodejs*", command_node, command_find_node, "node" },
                  { "java*", command_java, command_find_java, "java" },
                  { "provided*", command_own, NULL, NULL },
                  { "go1.x", command_own, NULL, NULL } };

const char *command_find_option(const char *const *options, int n, const char *runtime)
{
    char pattern[100];

    for (int i = 0; i < n; i++) {
        snprintf(pattern, sizeof pattern, "%.*s", (int)strcspn(options[i], "="), options[i]);
        if (fnmatch(pattern, runtime, 0) == 0)
            return strchr(options[i], '=') + 1;
    }
    return NULL;
}

const char *command_given(const server_options *o, const char *runtime)
{
    return command_find_option(o->runtimes, o->n_runtimes, runtime);
}

int command_is_in_package(const char *runtime)
{
    size_t i;

    for (i = 0; i < sizeof languages / sizeof languages[0]; i++)
        if (fnmatch(languages[i].pattern, runtime, 0) == 0)
            return languages[i].make == command_own;
    return 0;
}

/* Replace the path of a program by the folder in which it has its usual name. A link such as node22 may be the only
 * name in its own folder, or stand beside another version, and is then followed. */
static void take_folder(char path[PATH_TEXT], const char *name)
{
    char usual[PATH_TEXT + 20], real[PATH_TEXT], real_usual[PATH_TEXT];
    int has_usual_name;

    snprintf(usual, sizeof usual, "%.*s/%s", (int)(strrchr(path, '/') - path), path, name);
    if (realpath(path, real)) {
        has_usual_name = realpath(usual, real_usual) && strcmp(real, real_usual) == 0;
        if (!has_usual_name)
            strcpy(path, real);
    }
    *strrchr(path, '/') = '\0';
}

void command_interpreter_folder(const process_spec *of, char out[PATH_TEXT])
{
    size_t i;

    for (i = 0; i < sizeof languages / sizeof languages[0]; i++) {
        if (!languages[i].find || fnmatch(languages[i].pattern, of->runtime, 0) != 0)
            continue;
        if (command_given(&of->context->options, of->runtime) || !languages[i].find(of, out) || out[0] != '/')
            break;
        take_folder(out, languages[i].interpreter);
        return;
    }
    out[0] = '\0';
}

/* As on AWS, the wrapper gets the runtime's command as its arguments, and OS-only runtimes have none. Wrappers insert
 * interpreter options before the last argument, so for Python and Node.js that must be the runtime's script. A shell
 * starts the wrapper, because that exits with status 127 if the file is missing, and 126 if it is not executable. */
static char **add_wrapper(const process_spec *of, char **arguments)
{
    const char *wrapper = variables_given(of, "AWS_LAMBDA_EXEC_WRAPPER");

    if (!wrapper[0] || command_is_in_package(of->runtime) || of->is_replay)
        return arguments;
    arguments = list_add(list_add(list_add(arguments, "/bin/sh"), "-c"), "exec \"$0\" \"$@\"");
    if (strncmp(wrapper, "/var/task/", 10) == 0)
        return list_add(arguments, "%s%s", of->task_root, wrapper + 9);
    if (strncmp(wrapper, "/opt/", 5) == 0 && of->opt[0])
        return list_add(arguments, "%s%s", of->opt, wrapper + 4);
    return list_add(arguments, "%s", wrapper);
}

static void explain_no_command(const char *runtime, char *why, size_t size)
{
    if (strncmp(runtime, "ruby", 4) == 0)
        snprintf(
            why, size,
            "No command is configured for the runtime %s: run `gem install aws_lambda_ric`, and start lambdainvoked with "
            "--runtime 'ruby*=exec ruby -r aws_lambda_ric -e AwsLambdaRIC::Bootstrap.new.start'",
            runtime);
    else if (strncmp(runtime, "dotnet", 6) == 0)
        snprintf(why, size,
                 "No command is configured for the runtime %s: start lambdainvoked with --runtime 'dotnet*=COMMAND'. "
                 "The guide runtimes-and-debugging.md has the command, under \"Run a .NET function\"",
                 runtime);
    else
        snprintf(why, size,
                 "No command is configured for the runtime %s: start lambdainvoked with --runtime '%s=COMMAND'",
                 runtime, runtime);
}

int command_make_arguments(const process_spec *of, char ***arguments, char *why, size_t size)
{
    const char *given = command_given(&of->context->options, of->runtime);
    size_t i;

    *arguments = add_wrapper(of, list_new());
    if (of->is_replay &&
        (given || (strncmp(of->runtime, "python", 6) != 0 && strncmp(of->runtime, "nodejs", 6) != 0))) {
        const char *unsupported = "a function without a Runtime";

        if (given)
            unsupported = "a command given with --runtime";
        else if (of->runtime[0])
            unsupported = of->runtime;
        snprintf(why, size, "Replay supports only the built-in Python and Node.js runtimes, not %s", unsupported);
        return -1;
    }
    if (given) {
        *arguments = list_add(list_add(list_add(*arguments, "/bin/sh"), "-c"), "%s", given);
        return 0;
    }
    for (i = 0; i < sizeof languages / sizeof languages[0]; i++)
        if (fnmatch(languages[i].pattern, of->runtime, 0) == 0)
            return languages[i].make(of, arguments, why, size);
    explain_no_command(of->runtime, why, size);
    return -1;
}

int command_make(const process_spec *of, const char *extension, process_command *c, char *why, size_t size)
{
    *c = (process_command){ NULL, NULL };
    if (extension)
        c->arguments = list_add(list_new(), "%s/extensions/%s", of->opt, extension);
    else if (command_make_arguments(of, &c->arguments, why, size) != 0)
        return -1;
    c->variables = variables_make(of, extension != NULL);
    if (c->arguments && c->variables)
        mounts_wrap(of, c);
    if (c->arguments && c->variables)
        return 0;
    snprintf(why, size, "Out of memory while starting the runtime process");
    return -1;
}

void command_free(process_command *c)
{
    list_free(c->arguments);
    list_free(c->variables);
    *c = (process_command){ NULL, NULL };
}
