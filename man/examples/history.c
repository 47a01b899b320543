#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t handler(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    li_invocation_log(invocation, "INFO checking the stock\nERROR no chairs left\n", LI_Z);
    return LI_DONE;
}

static int32_t print_error(void *user, const li_history_entry *entry)
{
    (void)user;
    if (entry->kind == LI_HISTORY_LOG && li_log_filter_matches("ERROR", LI_Z, entry->text.ptr, entry->text.len))
        printf("%s: %.*s", entry->log_group, (int)entry->text.len, entry->text.ptr);
    return 0;
}

int main(void)
{
    li_engine *engine;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_config_set(engine, "history.bytes", 1 << 20, NULL) != LI_OK ||
        li_function_add(engine, "order", handler, NULL, NULL) != LI_OK ||
        li_invoke(engine, "order", LI_Z, "{}", LI_Z, NULL, NULL, NULL) != LI_OK)
        return 1;
    li_history_each(engine, 0, print_error, NULL);
    return li_engine_free(engine) == LI_OK ? 0 : 1;
}
