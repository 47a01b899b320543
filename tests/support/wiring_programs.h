/* wiring_programs.h - the versions of a small program, which the named situations of declared wiring start. */
#ifndef TESTS_SUPPORT_WIRING_PROGRAMS_H
#define TESTS_SUPPORT_WIRING_PROGRAMS_H

#include "support/wiring_lines.h"

enum { DECLARED_TIMEOUT_MS = 7000, DECLARED_CONCURRENCY = AMPLE, KEPT_CONCURRENCY = AMPLE + 9 };

static inline void without_functions(process *p)
{
    (void)p;
}

static inline void without_lines(process *p)
{
    add(p, "mail");
    need_queue(p, "orders");
}

static inline void wire(process *p, const char *function)
{
    add(p, function);
    on_topic(p, function, "news", NULL);
    on_schedule(p, function, "timer");
    schedule(p, function, function, "named");
    on_queue(p, function, "orders", 1);
    set_variable(p, function, "true");
    set_option(p, function, LI_OPTION_TIMEOUT_MS, DECLARED_TIMEOUT_MS);
    set_option(p, function, LI_OPTION_CONCURRENCY, DECLARED_CONCURRENCY);
}

static inline void with_all_lines(process *p)
{
    wire(p, "mail");
}

static inline void with_red_filter(process *p)
{
    add(p, "mail");
    on_topic(p, "mail", "news", "red");
}

static inline void with_blue_filter(process *p)
{
    add(p, "mail");
    on_topic(p, "mail", "news", "blue");
}

/* Checks the subscriptions to the topic "news" by their effect. */
static inline void check_news(process *publisher, const char *words, int line)
{
    int n = publish(publisher, "news", "red") + publish(publisher, "news", "blue");

    ck_assert_msg(n == count_words(words), "line %d: %d subscriptions fire in %c, expected \"%s\"", line, n,
                  publisher->name, words);
    check_runs(NULL, words, line);
}

#define expect_news(publisher, words) check_news((publisher), (words), __LINE__)

#define expect_next_minute(words) \
    do { \
        pass_to_next_minute(); \
        expect_runs(words); \
    } while (0)

/* Checks the shared part of with_all_lines: its subscription and its stored settings. */
static inline void check_shared_lines(process *p, int apply, int line)
{
    li_function_info info = describe(p, "mail");
    const char *variable = stored_variable(p, "mail", "DRY_RUN");

    check_news(p, apply ? "mail:news-red mail:news-blue" : "", line);
    ck_assert_msg(info.reserved_concurrency == (apply ? DECLARED_CONCURRENCY : LI_UNRESERVED),
                  "line %d: the concurrency is %d", line, (int)info.reserved_concurrency);
    ck_assert_msg(info.timeout_ms == (apply ? DECLARED_TIMEOUT_MS : REGISTERED_TIMEOUT_MS),
                  "line %d: the stored timeout is %u", line, info.timeout_ms);
    ck_assert_msg(strcmp(variable, apply ? "true" : "") == 0, "line %d: the stored variable is \"%s\"", line, variable);
}

#define expect_shared_lines(p)    check_shared_lines((p), 1, __LINE__)
#define expect_no_shared_lines(p) check_shared_lines((p), 0, __LINE__)

#endif
