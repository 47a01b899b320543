/* json.h - checks the syntax of the events that a source encodes. The suites need no library, so they have their own
 * check. */
#ifndef LAMBDAINVOKE_CONTRACT_JSON_H
#define LAMBDAINVOKE_CONTRACT_JSON_H

#include <lambdainvoke/contract/contract.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Each function skips one part of a NUL-terminated text. It returns the position after it, or NULL if it is invalid. */

static inline const char *li_cj_space(const char *at)
{
    return at + strspn(at, " \t\r\n");
}

static inline const char *li_cj_digits(const char *at)
{
    size_t n = strspn(at, "0123456789");

    return n > 0 ? at + n : NULL;
}

static inline const char *li_cj_number(const char *at)
{
    if (*at == '-')
        at++;
    at = *at == '0' ? at + 1 : li_cj_digits(at);
    if (at && *at == '.')
        at = li_cj_digits(at + 1);
    if (!at || (*at != 'e' && *at != 'E'))
        return at;
    at++;
    return li_cj_digits(*at == '+' || *at == '-' ? at + 1 : at);
}

static inline const char *li_cj_string(const char *at)
{
    if (*at != '"')
        return NULL;
    for (at++; *at != '"'; at++) {
        if ((unsigned char)*at < ' ')
            return NULL;
        if (*at != '\\')
            continue;
        at++;
        if (*at == '\0' || !strchr("\"\\/bfnrtu", *at))
            return NULL;
        if (*at == 'u' && strspn(at + 1, "0123456789abcdefABCDEF") < 4)
            return NULL;
    }
    return at + 1;
}

/* The name of a member, and its colon. */
static inline const char *li_cj_name(const char *at)
{
    at = li_cj_string(li_cj_space(at));
    if (!at)
        return NULL;
    at = li_cj_space(at);
    return *at == ':' ? at + 1 : NULL;
}

static inline const char *li_cj_scalar(const char *at)
{
    if (strncmp(at, "true", 4) == 0 || strncmp(at, "null", 4) == 0)
        return at + 4;
    if (strncmp(at, "false", 5) == 0)
        return at + 5;
    return *at == '"' ? li_cj_string(at) : li_cj_number(at);
}

/* A value, with the white space around it. */
static inline const char *li_cj_value(const char *at)
{
    char closer;

    at = li_cj_space(at);
    if (*at != '{' && *at != '[') {
        at = li_cj_scalar(at);
        return at ? li_cj_space(at) : NULL;
    }
    closer = *at == '{' ? '}' : ']';
    if (*li_cj_space(at + 1) == closer)
        return li_cj_space(li_cj_space(at + 1) + 1);
    do {
        at = closer == '}' ? li_cj_name(at + 1) : at + 1;
        if (at)
            at = li_cj_value(at);
    } while (at && *at == ',');
    return at && *at == closer ? li_cj_space(at + 1) : NULL;
}

/* Returns whether text is one JSON value. text[len] must be NUL. */
static inline int li_contract_is_json(const char *text, size_t len)
{
    return li_cj_value(text) == text + len;
}

#ifdef __cplusplus
}
#endif
#endif
