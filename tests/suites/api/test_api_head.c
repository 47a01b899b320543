/* test_api_head.c - which heads of requests the API refuses, whoever has read them from the wire. */
#include "support/fixture.h"

#include <lambdainvoke/api.h>

static world w;
static li_api *api;
static int32_t status;
static char said[512];
static int closes;

static void set_up(void)
{
    world_new(&w);
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static void keep(void *user, const li_api_response *response)
{
    uint32_t i;

    (void)user;
    status = response->status;
    snprintf(said, sizeof said, "%.*s", (int)response->body.len, response->body.ptr);
    for (closes = 0, i = 0; i < response->n_headers; i++)
        closes += strcmp(response->headers[i].name.ptr, "Connection") == 0 &&
                  strcmp(response->headers[i].value.ptr, "close") == 0;
}

/* A call of echo with these headers, by the head alone and then as a whole: both say the same. */
static void ask(const li_api_header *headers, size_t n)
{
    li_api_request request = { .size = sizeof request,
                               .method = li_z("POST"),
                               .target = li_z("/2015-03-31/functions/echo/invocations"),
                               .headers = headers,
                               .n_headers = n,
                               .body = li_z("{}") };
    int32_t by_head;
    uint64_t max;

    status = 0;
    if (li_api_check(api, &request, 2, &max, keep, NULL) == LI_OK)
        status = 200;
    by_head = status;
    ck_assert_int_eq(li_api_handle(api, &request, keep, NULL), LI_OK);
    ck_assert_int_eq(status, by_head);
    ck_assert_int_eq(closes, status != 200);
}

static const struct {
    const char *names[3], *values[3];
    int32_t status;
} framings[] = {
    { { "Host", "Content-Length" }, { "localhost", "2" }, 200 },
    { { "host", "transfer-encoding" }, { "localhost", "Chunked" }, 200 },
    { { "Host", "HOST" }, { "localhost", "localhost" }, 400 },
    { { "Content-Length", "content-length" }, { "2", "2" }, 400 },
    { { "Content-Length", "Transfer-Encoding" }, { "2", "chunked" }, 400 },
    { { "Transfer-Encoding", "Transfer-Encoding" }, { "chunked", "chunked" }, 400 },
    { { "Transfer-Encoding" }, { "gzip, chunked" }, 400 },
    { { "Transfer-Encoding" }, { "identity" }, 400 },
    { { "Transfer-Encoding" }, { "" }, 400 },
    { { "Content-Length" }, { "+2" }, 400 },
    { { "Content-Length" }, { "0x2" }, 400 },
    { { "Content-Length" }, { "2, 2" }, 400 },
    { { "Content-Length" }, { "" }, 400 },
};

START_TEST(test_rel_74_a_request_has_one_host_and_one_length)
{
    li_api_header headers[3];
    size_t n = 0;

    while (n < 3 && framings[_i].names[n]) {
        headers[n].name = li_z(framings[_i].names[n]);
        headers[n].value = li_z(framings[_i].values[n]);
        n++;
    }
    ask(headers, n);
    ck_assert_msg(status == framings[_i].status, "%s: %s gives %d %s", framings[_i].names[n - 1],
                  framings[_i].values[n - 1], status, said);
}
END_TEST

START_TEST(test_rel_75_more_than_100_headers_are_refused_as_a_whole)
{
    li_api_header headers[101];
    size_t i;

    for (i = 0; i < 101; i++)
        headers[i] = (li_api_header){ li_z("X-More"), li_z("1") };
    headers[100] = (li_api_header){ li_z("Origin"), li_z("http://evil.example") };
    ask(headers, 100);
    ck_assert_int_eq(status, 200);
    ask(headers, 101);
    ck_assert_int_eq(status, 431);
}
END_TEST

START_TEST(test_rel_74_what_a_host_refuses_is_an_error_like_any_other)
{
    ck_assert_int_eq(li_api_refuse(api, 503, "The host ends.", keep, NULL), LI_OK);
    ck_assert_int_eq(status, 503);
    ck_assert_int_eq(closes, 1);
    ck_assert_str_eq(said, "{\"Type\":\"Service\",\"message\":\"The host ends.\"}");
}
END_TEST

Suite *suite_api_head(void);

Suite *suite_api_head(void)
{
    Suite *suite = suite_create("api_head");
    TCase *t = tcase_create("head");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_loop_test(t, test_rel_74_a_request_has_one_host_and_one_length, 0,
                        (int)(sizeof framings / sizeof framings[0]));
    tcase_add_test(t, test_rel_75_more_than_100_headers_are_refused_as_a_whole);
    tcase_add_test(t, test_rel_74_what_a_host_refuses_is_an_error_like_any_other);
    suite_add_tcase(suite, t);
    return suite;
}
