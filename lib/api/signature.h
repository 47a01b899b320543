/* signature.h - who asks: Signature Version 4 of AWS, in the head of a request or in its query (REL-71..73). */
#ifndef LII_API_SIGNATURE_H
#define LII_API_SIGNATURE_H

#include "api/request.h"

enum { LII_SECRET = 128 }; /* bytes of one, with its NUL */

/* What a client says of its signature. */
typedef struct lii_signature {
    char credential[300]; /* KEY/DATE/REGION/SERVICE/aws4_request */
    char headers[2000];   /* names, divided by ; */
    char hex[65];
    char time[20]; /* 20260101T000000Z */
    int32_t is_query;
    uint32_t expires_s; /* of one in the query */
} lii_signature;

/* The rest of a list of signed headers, after its first name. */
static inline const char *lii_signature_next_header(const char *list)
{
    list += strcspn(list, ";");
    if (*list == ';')
        list++;
    return list;
}

/* Whether a request was signed so with this secret; in constant time. */
int lii_signature_matches(const lii_request *request, const lii_signature *s, const char *secret);
/* Check the signature of a whole request to this service ("lambda"), where the host has given li_api_options.secret.
 * NULL: it is right, or nobody checks; else why it is refused, and by which exception. */
const char *lii_signature_refusal(lii_request *request, const char *service, const char **code);
/* Whether this library can check any. */
int lii_signature_is_built(void);

#endif
