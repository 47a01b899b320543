/* variables.c - gives the process the environment variables of a function while its handler runs, and then restores
 * those of the test. kit.c calls it. */
#include <stdio.h>
#include <stdlib.h>

#include "base/os.h"
#include "kit/kit.h"

typedef struct displaced_variable {
    char *name;
    char *value; /* NULL: it was not set */
} displaced_variable;

/* A name may have been set twice, so the last change is undone first. */
static void restore_variables(lii_buf *displaced)
{
    const displaced_variable *all = (const void *)displaced->data;

    for (size_t i = displaced->len / sizeof *all; i > 0; i--) {
        lii_os_set_variable(all[i - 1].name, all[i - 1].value);
        free(all[i - 1].name);
        free(all[i - 1].value);
    }
    lii_buf_clear(displaced);
}

static li_status displace_variable(lii_buf *displaced, const char *name, const char *value)
{
    displaced_variable old = { strdup(name), lii_os_variable(name) };

    if (!old.name || lii_buf_add(displaced, &old, sizeof old) != LI_OK) {
        free(old.name);
        free(old.value);
        return LI_E_NOMEM;
    }
    return lii_os_set_variable(name, value) == 0 ? LI_OK : LI_E_NOMEM;
}

li_status lii_kit_set_variables(lii_kit *kit, const char *variables)
{
    const char *name = variables;
    li_status status = LI_OK;

    restore_variables(&kit->displaced);
    if (!variables)
        return LI_OK;
    if (kit->flags & LI_TEST_JOB_DEFAULTS) /* a job queue never changes the environment */
        return status;
    while (status == LI_OK && name[0]) {
        const char *value = name + strlen(name) + 1;

        status = displace_variable(&kit->displaced, name, value);
        name = value + strlen(value) + 1;
    }
    return status;
}

int lii_kit_read_variable(const char *name, char value[LII_KIT_VARIABLE_SIZE])
{
    char *copy = lii_os_variable(name);

    snprintf(value, LII_KIT_VARIABLE_SIZE, "%s", copy ? copy : "");
    free(copy);
    return value[0] != '\0';
}
