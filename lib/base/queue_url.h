/* queue_url.h - the scheme of a queue's URL, on which a template's references and the SQS API must agree. */
#ifndef LII_BASE_QUEUE_URL_H
#define LII_BASE_QUEUE_URL_H

#include <string.h>

/* The test packages name their queues with AWS's own host, whose URLs have https. Any other host has `usual`. */
static inline const char *lii_queue_url_scheme(const char *host, size_t len, const char *usual)
{
    static const char domain[] = ".amazonaws.com";
    size_t n = sizeof domain - 1;
    int is_aws = len > n && memcmp(host, "sqs.", 4) == 0 && memcmp(host + len - n, domain, n) == 0;

    return is_aws ? "https" : usual;
}

#endif
