/* test_api_queue.c - the admin route that lists the messages of a local queue, while another thread deletes them. */
#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/api.h>

#include "support/fixture.h"

enum { BODY_LEN = 200000, MESSAGES = 8, BODIES_CHECKED = 400 };

static li_local_queue *queue;
static atomic_int is_over;
static int n_checked;

/* Each body repeats one letter. A new message reuses the memory of the deleted one, so reading that shows two
 * letters. */
static void *replace_messages(void *unused)
{
    static char body[BODY_LEN];
    unsigned i;

    for (i = 0; !atomic_load(&is_over); i++) {
        memset(body, 'a' + (int)(i % 26), sizeof body);
        if (i % MESSAGES == 0)
            li_local_queue_purge(queue);
        li_local_queue_send(queue, body, sizeof body, NULL, 0, NULL);
    }
    return unused;
}

static void check_bodies(void *unused, const li_api_response *response)
{
    char *text = strndup(response->body.ptr, response->body.len), *at = text;

    (void)unused;
    ck_assert_int_eq(response->status, 200);
    for (; (at = strstr(at, "\"Body\":\"")) != NULL; n_checked++) {
        at += strlen("\"Body\":\"");
        ck_assert_uint_eq(strspn(at, (char[]){ at[0], '\0' }), BODY_LEN);
    }
    free(text);
}

START_TEST(test_a_listing_has_whole_messages_while_they_are_deleted)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_api_options api_options = LI_API_OPTIONS_INIT;
    li_api_request request = { .size = sizeof request,
                               .method = li_z("GET"),
                               .target = li_z("/_lambdainvoke/queues/busy/messages") };
    pthread_t thread;
    li_api *api;
    world w;

    world_new(&w);
    api_options.flags = LI_API_ADMIN;
    options.name = li_z("busy");
    ck_assert_int_eq(li_api_new(w.engine, &api_options, &api), LI_OK);
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &queue, NULL), LI_OK);
    ck_assert_int_eq(pthread_create(&thread, NULL, replace_messages, NULL), 0);
    while (n_checked < BODIES_CHECKED)
        ck_assert_int_eq(li_api_handle(api, &request, check_bodies, NULL), LI_OK);
    atomic_store(&is_over, 1);
    pthread_join(thread, NULL);
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}
END_TEST

Suite *suite_api_queue(void);
Suite *suite_api_queue(void)
{
    Suite *suite = suite_create("api_queue");
    TCase *t = tcase_create("listing");

    tcase_set_timeout(t, 60);
    tcase_add_test(t, test_a_listing_has_whole_messages_while_they_are_deleted);
    suite_add_tcase(suite, t);
    return suite;
}
