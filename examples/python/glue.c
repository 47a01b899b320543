/* glue.c - the C code of the extension module beside the library. build_lambdainvoke.py passes it to cffi, which has
 * included Python.h.
 *
 * It redirects functions of the time module for clock.py. Assigning to time.sleep would miss `from time import sleep`,
 * so this changes the entry of the module's method table, which every reference to the function shares. */
#include "lambdainvoke.h"

enum { N_REDIRECTS = 5 };

static struct {
    PyMethodDef *method; /* in the time module */
    PyMethodDef original;
    PyObject *replacement;
} redirects[N_REDIRECTS];

/* argument is NULL for a function without one, and then ends the list. */
#define TRAMPOLINE(i)                                                                     \
    static PyObject *trampoline_##i(PyObject *module, PyObject *argument)                 \
    {                                                                                     \
        (void)module;                                                                     \
        return PyObject_CallFunctionObjArgs(redirects[i].replacement, argument, NULL);    \
    }
TRAMPOLINE(0)
TRAMPOLINE(1)
TRAMPOLINE(2)
TRAMPOLINE(3)
TRAMPOLINE(4)

static PyMethodDef *find_method(PyObject *module, const char *name)
{
    PyModuleDef *definition = PyModule_GetDef(module);
    PyMethodDef *method = definition ? definition->m_methods : NULL;

    while (method && method->ml_name && strcmp(method->ml_name, name) != 0)
        method++;
    if (method && method->ml_name && (method->ml_flags == METH_O || method->ml_flags == METH_NOARGS))
        return method;
    return NULL;
}

/* Prepare the redirection of one function, and store a function that is never redirected in the dict `originals`.
 * Returns 0 on failure. */
static int lambdainvoke_redirect_add(int i, void *module, const char *name, void *replacement, void *originals)
{
    PyGILState_STATE state = PyGILState_Ensure();
    PyMethodDef *method = i >= 0 && i < N_REDIRECTS ? find_method(module, name) : NULL;
    PyObject *original = NULL;
    int is_done;

    if (method) {
        redirects[i].method = method;
        redirects[i].original = *method;
        redirects[i].replacement = replacement;
        Py_IncRef(replacement);
        original = PyCFunction_NewEx(&redirects[i].original, module, NULL);
    }
    is_done = original && PyDict_SetItemString(originals, name, original) == 0;
    Py_DecRef(original);
    PyErr_Clear();
    PyGILState_Release(state);
    return is_done;
}

static void lambdainvoke_redirect(int is_on)
{
    static const PyCFunction trampolines[N_REDIRECTS] = { trampoline_0, trampoline_1, trampoline_2, trampoline_3,
                                                          trampoline_4 };
    PyGILState_STATE state = PyGILState_Ensure();
    int i;

    for (i = 0; i < N_REDIRECTS; i++)
        if (redirects[i].method)
            redirects[i].method->ml_meth = is_on ? trampolines[i] : redirects[i].original.ml_meth;
    PyGILState_Release(state);
}
