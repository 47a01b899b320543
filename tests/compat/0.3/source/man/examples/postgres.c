#include <lambdainvoke/postgres.h>
#include <stdio.h>
#include <string.h>

static li_status first_line(void *user, const char *text, size_t len)
{
    int *pieces = user;

    (void)len;
    if ((*pieces)++ == 0)
        printf("%.*s\n", (int)strcspn(text, "\n"), text);
    return LI_OK;
}

int main(void)
{
    const li_part *parts[] = { li_part_postgres() };
    li_queue queue;
    li_store store;
    li_error err = LI_ERROR_INIT;
    int pieces = 0;

    /* what an administrator runs, if the host may not make tables */
    if (li_postgres_schema("jobs", LI_Z, first_line, &pieces, &err) != LI_OK)
        return 1;
    /* with the URI of a server, queue and store go into li_engine_options */
    if (li_part_open(parts, 1, "postgresql://app@db/app?shema=jobs", LI_Z, NULL, &queue, &store, &err) != LI_OK)
        printf("%s\n", err.text);
    return 0;
}
