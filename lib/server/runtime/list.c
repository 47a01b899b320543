/* list.c - lists of strings for the arguments and the environment variables of a process. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/runtime/runtime.h"

char **list_new(void)
{
    return calloc(1, sizeof(char *));
}

char **list_add(char **list, const char *format, ...)
{
    char *text = NULL;
    char **grown = NULL;
    va_list arguments;
    size_t n = 0;

    if (!list)
        return NULL;
    while (list[n])
        n++;
    va_start(arguments, format);
    if (vasprintf(&text, format, arguments) < 0)
        text = NULL;
    va_end(arguments);
    if (text)
        grown = realloc(list, (n + 2) * sizeof *list);
    if (!grown) {
        free(text);
        list_free(list);
        return NULL;
    }
    grown[n] = text;
    grown[n + 1] = NULL;
    return grown;
}

char **list_add_all(char **list, char *const *more)
{
    if (!more) {
        list_free(list);
        return NULL;
    }
    for (; *more; more++)
        list = list_add(list, "%s", *more);
    return list;
}

void list_free(char **list)
{
    size_t i;

    for (i = 0; list && list[i]; i++)
        free(list[i]);
    free(list);
}
