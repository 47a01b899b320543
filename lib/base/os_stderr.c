/* os_stderr.c - li_logger_stderr. It is the only code of the core that prints. Consumers, losses and the test kit use it
 * when the application has given no logger. */
#include <stdio.h>

#include <lambdainvoke/log.h>

static void print_warning(void *self, int32_t level, const char *text, size_t text_len)
{
    (void)self;
    if (level <= LI_LOG_WARN)
        fprintf(stderr, "lambdainvoke: %.*s\n", (int)text_len, text);
}

const li_logger *li_logger_stderr(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS | LI_LOGGER_FAILURES, "stderr",
                                       print_warning };
    static const li_logger logger = { &ops, NULL };

    return &logger;
}
