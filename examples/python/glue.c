/* glue.c - the C code of the extension module beside the library. build_lambdainvoke.py passes it to cffi, which has
 * included Python.h.
 *
 * Most of it redirects built-in functions and methods for redirects.py. Assigning to time.sleep would miss `from time import
 * sleep`, and the methods of a lock cannot be assigned at all. So this changes the entry in the method table of the
 * module or type, which every reference to the function shares. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lambdainvoke.h"

enum { N_REDIRECTS = 12 };

typedef void (*any_function)(void);

static struct redirect {
    PyMethodDef *entry; /* in the table of the module or type */
    PyMethodDef copy;   /* of the entry, as it was */
    PyCFunction trampoline;
    PyObject *original; /* calls copy */
    PyObject *replacement;
    int is_method;
    int is_lock;
} redirects[N_REDIRECTS];

/* Call the replacement with the n arguments at args. A method gets self before them. */
static PyObject *call_replacement(const struct redirect *r, PyObject *self, PyObject *const *args, Py_ssize_t n,
                                  PyObject *keywords)
{
    Py_ssize_t first = r->is_method ? 1 : 0;
    PyObject *all, *result;
    Py_ssize_t i;

    if (r->is_lock && n == 0 && !keywords) {
        result = PyObject_CallFunctionObjArgs(r->original, self, Py_False, NULL);
        if (result != Py_False)
            return result;
        Py_DecRef(result);
    }
    all = PyTuple_New(first + n);
    if (!all)
        return NULL;
    for (i = 0; i < first + n; i++) {
        PyObject *item = i < first ? self : args[i - first];

        Py_IncRef(item);
        PyTuple_SetItem(all, i, item);
    }
    result = PyObject_Call(r->replacement, all, keywords);
    Py_DecRef(all);
    return result;
}

/* For METH_VARARGS. The redirected functions have at most two parameters. */
static PyObject *call_with_tuple(const struct redirect *r, PyObject *self, PyObject *tuple, PyObject *keywords)
{
    PyObject *args[3];
    Py_ssize_t n;

    for (n = 0; n < 3 && n < PyTuple_Size(tuple); n++)
        args[n] = PyTuple_GetItem(tuple, n);
    return call_replacement(r, self, args, n, keywords);
}

/* For METH_FASTCALL, where the values of the keywords follow the arguments. */
static PyObject *call_with_array(const struct redirect *r, PyObject *self, PyObject *const *args, Py_ssize_t n,
                                 PyObject *names)
{
    PyObject *keywords, *result = NULL;
    Py_ssize_t i;
    int has_failed;

    if (!names)
        return call_replacement(r, self, args, n, NULL);
    keywords = PyDict_New();
    has_failed = !keywords;
    for (i = 0; !has_failed && i < PyTuple_Size(names); i++)
        has_failed = PyDict_SetItem(keywords, PyTuple_GetItem(names, i), args[n + i]) != 0;
    if (!has_failed)
        result = call_replacement(r, self, args, n, keywords);
    Py_DecRef(keywords);
    return result;
}

/* An entry cannot hold a pointer to its redirect, so each redirect has a function for each calling convention. */
#define TRAMPOLINES(i)                                                                                              \
    static PyObject *single_##i(PyObject *self, PyObject *argument)                                                 \
    {                                                                                                               \
        if (redirects[i].copy.ml_flags == METH_VARARGS)                                                             \
            return call_with_tuple(&redirects[i], self, argument, NULL);                                            \
        return call_replacement(&redirects[i], self, &argument, argument != NULL, NULL);                            \
    }                                                                                                               \
    static PyObject *tuple_##i(PyObject *self, PyObject *tuple, PyObject *keywords)                                 \
    {                                                                                                               \
        return call_with_tuple(&redirects[i], self, tuple, keywords);                                               \
    }                                                                                                               \
    static PyObject *array_##i(PyObject *self, PyObject *const *args, Py_ssize_t n, PyObject *names)                \
    {                                                                                                               \
        return call_with_array(&redirects[i], self, args, n, names);                                                \
    }                                                                                                               \
    static PyObject *class_##i(PyObject *self, PyTypeObject *type, PyObject *const *args, size_t n, PyObject *names) \
    {                                                                                                               \
        (void)type;                                                                                                 \
        return call_with_array(&redirects[i], self, args, (Py_ssize_t)n, names);                                    \
    }
#define ROW(i) { (any_function)single_##i, (any_function)tuple_##i, (any_function)array_##i, (any_function)class_##i },
#define FOR_EACH_REDIRECT(X) X(0) X(1) X(2) X(3) X(4) X(5) X(6) X(7) X(8) X(9) X(10) X(11)

FOR_EACH_REDIRECT(TRAMPOLINES)

/* Returns NULL for a calling convention that no supported Python uses for these functions. */
static PyCFunction choose_trampoline(int i, int flags)
{
    static const any_function trampolines[N_REDIRECTS][4] = { FOR_EACH_REDIRECT(ROW) };

    switch (flags) {
    case METH_O:
    case METH_NOARGS:
    case METH_VARARGS:
        return (PyCFunction)trampolines[i][0];
    case METH_VARARGS | METH_KEYWORDS:
        return (PyCFunction)trampolines[i][1];
    case METH_FASTCALL | METH_KEYWORDS:
        return (PyCFunction)trampolines[i][2];
    case METH_METHOD | METH_FASTCALL | METH_KEYWORDS:
        return (PyCFunction)trampolines[i][3];
    default:
        return NULL;
    }
}

static PyMethodDef *find_entry(PyObject *owner, const char *name)
{
    PyMethodDef *entry = NULL;

    if (PyType_Check(owner))
        entry = PyType_GetSlot((PyTypeObject *)owner, Py_tp_methods);
    else if (PyModule_GetDef(owner))
        entry = PyModule_GetDef(owner)->m_methods;
    while (entry && entry->ml_name && strcmp(entry->ml_name, name) != 0)
        entry++;
    return entry && entry->ml_name ? entry : NULL;
}

/* Prepare the redirection of one function of a module or type. On success, append a function that is never redirected
 * to the list `found`. */
static void lambdainvoke_redirect_add(int i, const char *name, int is_lock, void *owner, void *replacement, void *found)
{
    PyGILState_STATE state = PyGILState_Ensure();
    PyMethodDef *entry = i >= 0 && i < N_REDIRECTS ? find_entry(owner, name) : NULL;
    PyCFunction trampoline = entry ? choose_trampoline(i, entry->ml_flags) : NULL;

    if (trampoline) {
        struct redirect *r = &redirects[i];

        r->copy = *entry;
        r->trampoline = trampoline;
        r->replacement = replacement;
        r->is_method = PyType_Check((PyObject *)owner) != 0;
        r->is_lock = is_lock;
        r->original = r->is_method ? PyDescr_NewMethod(owner, &r->copy) : PyCFunction_NewEx(&r->copy, owner, NULL);
        Py_IncRef(replacement);
        if (r->original && PyList_Append(found, r->original) == 0)
            r->entry = entry;
    }
    PyErr_Clear();
    PyGILState_Release(state);
}

static void lambdainvoke_redirect(int is_on)
{
    PyGILState_STATE state = PyGILState_Ensure();
    int i;

    for (i = 0; i < N_REDIRECTS; i++)
        if (redirects[i].entry)
            redirects[i].entry->ml_meth = is_on ? redirects[i].trampoline : redirects[i].copy.ml_meth;
    PyGILState_Release(state);
}

/* ---- the last step of hangs.py, which must work without the GIL */

struct lambdainvoke_guard {
    volatile int n_ticks;    /* since the watching thread last had the GIL; -1: the guard has not started */
    volatile int most_ticks; /* 0: no handler runs */
    volatile int is_over;
};

static void abort_hanging_run(int descriptor)
{
    FILE *out = fdopen(descriptor, "w");

    if (out) {
        fputs("\nlambdainvoke: a handler hangs in native code that holds the GIL, so the process ends. "
              "If it needs longer, raise its timeout or LAMBDAINVOKE_HANG_SECONDS.\n",
              out);
        fflush(out);
    }
    abort();
}

/* The body of a thread. Waiting for a lock that it holds itself is a sleep on every system. */
static void lambdainvoke_guard_run(struct lambdainvoke_guard *guard, int tick_us, int descriptor)
{
    PyThread_type_lock lock = PyThread_allocate_lock();

    guard->n_ticks = 0;
    if (!lock)
        return;
    PyThread_acquire_lock(lock, WAIT_LOCK);
    while (!guard->is_over) {
        int most_ticks = guard->most_ticks;

        guard->n_ticks = most_ticks > 0 ? guard->n_ticks + 1 : 0;
        if (guard->n_ticks > most_ticks)
            abort_hanging_run(descriptor);
        PyThread_acquire_lock_timed(lock, tick_us, 0);
    }
    PyThread_release_lock(lock);
    PyThread_free_lock(lock);
}

/* ---- the check of an SDK call. It is here because filling the request through cffi would take a tenth of the call. */

static void lambdainvoke_responded(void *user, const li_api_response *response); /* in api.py */

static void pass_on_finding(void *user, const li_api_response *response)
{
    uint32_t i;

    for (i = 0; i < response->n_headers; i++)
        if (strcmp(response->headers[i].name.ptr, "X-Lambdainvoke-Finding") == 0)
            lambdainvoke_responded(user, response);
}

static li_slice take_text(const char **next)
{
    li_slice text = { *next, strlen(*next) };

    *next += text.len + 1;
    return text;
}

/* headers has names and values, separated and followed by NUL. lambdainvoke_responded is called only for a finding. */
static li_status lambdainvoke_check(li_api *api, const char *target, const char *headers, size_t size, const char *body,
                                    size_t len, void *user)
{
    enum { HEADERS_MAX = 100 };
    li_api_request request = { .size = sizeof request, .flags = LI_API_OF_HOST, .method = li_z("POST") };
    li_api_header listed[HEADERS_MAX];
    const char *end = headers + size;

    request.target = li_z(target);
    request.body = (li_slice){ body, len };
    request.headers = listed;
    while (headers < end && request.n_headers < HEADERS_MAX) {
        listed[request.n_headers].name = take_text(&headers);
        if (headers <= end) /* a NUL in a value may leave a name without one */
            listed[request.n_headers++].value = take_text(&headers);
    }
    return li_api_handle(api, &request, pass_on_finding, user);
}
