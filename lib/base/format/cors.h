/* cors.h - what pages of other origins may do, by a configuration as function URLs have it: {"AllowOrigins",
 * "AllowMethods", "AllowHeaders", "ExposeHeaders", "AllowCredentials", "MaxAge"}. HTTP APIs have the same one, and more
 * freedom. */
#ifndef LII_BASE_FORMAT_CORS_H
#define LII_BASE_FORMAT_CORS_H

#include "base/slice.h"
#include "json/scan.h"

/* What a browser says for its page. Headers that are not there are {NULL, 0}. */
typedef struct lii_cors {
    lii_json_value allowed;   /* the configuration */
    li_slice origin;          /* Origin */
    li_slice method, headers; /* Access-Control-Request-Method and -Headers, of a preflight */
    int is_api; /* of an HTTP API: an origin may end in a star, and a list that is not there refuses nothing */
} lii_cors;

/* Takes a header of the answer. The name is static, the value is not. */
typedef void (*lii_cors_header)(void *user, const char *name, const char *value, size_t len);

/* The headers that let a page go on, or none at all. */
void lii_cors_preflight(const lii_cors *cors, lii_cors_header add, void *user);
/* Those that let it see the answer. */
void lii_cors_answer(const lii_cors *cors, lii_cors_header add, void *user);

#endif
