/* credentials.c - reads access keys from files in the format of ~/.aws/credentials, and generates the key that
 * functions get. The API looks up secrets here for --auth sigv4, and endpoints.c gets the key of --endpoint-keys. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/format/profile.h"
#include "server/common/common.h"

enum { MAX_KEYS = 1000, KEY = CREDENTIAL, MAX_FILE_BYTES = 16 << 20 };

/* Read once at the start, then only looked at. */
static struct key {
    char id[KEY], secret[KEY];
    unsigned line;
} keys[MAX_KEYS];
static int n_keys;
static char of_functions[2 * 20 + 1];

static const char wrong_format[] =
    "the file must contain aws_access_key_id and aws_secret_access_key, in the format of ~/.aws/credentials";

/* An ID and its secret are in one section, in either order. Returns NULL, or what is wrong with the line. */
static const char *take_setting(const lii_profile_reader *r, int *is_new_section)
{
    int is_id = lii_profile_is(r, "aws_access_key_id");
    li_slice value = lii_profile_first_word(r->value);
    char *to = NULL;
    size_t i;

    if (r->is_header)
        *is_new_section = 1;
    if (!is_id && !lii_profile_is(r, "aws_secret_access_key"))
        return NULL;
    if (value.len == 0 || value.len >= KEY)
        return "the value must have 1 to 129 characters";
    for (i = 0; i < value.len; i++)
        if ((unsigned char)value.ptr[i] > 127)
            return "the value contains a character that is not ASCII, which may be invisible";
    if (n_keys > 0 && !*is_new_section)
        to = is_id ? keys[n_keys - 1].id : keys[n_keys - 1].secret;
    if (!to || to[0]) {
        if (n_keys == MAX_KEYS)
            return "the file has more than 1000 keys";
        to = is_id ? keys[n_keys].id : keys[n_keys].secret;
        keys[n_keys++].line = r->line;
    }
    *is_new_section = 0;
    memcpy(to, value.ptr, value.len);
    return NULL;
}

static const char *fail_at(unsigned line, const char *why)
{
    static char text[200];

    snprintf(text, sizeof text, "line %u: %s", line, why);
    return text;
}

static const char *take_keys(const char *text)
{
    int is_new_section = 1;
    lii_profile_reader r;
    int i;

    for (lii_profile_begin(&r, text); lii_profile_next(&r);) {
        const char *why = take_setting(&r, &is_new_section);

        if (why)
            return fail_at(r.line, why);
    }
    for (i = 0; i < n_keys; i++) {
        if (!keys[i].id[0])
            return fail_at(keys[i].line, "this secret has no aws_access_key_id in its section");
        if (!keys[i].secret[0])
            return fail_at(keys[i].line, "this key has no aws_secret_access_key in its section");
    }
    return n_keys > 0 ? NULL : wrong_format;
}

static void make_of_functions(void)
{
    unsigned char bytes[20];
    size_t i;

    if (getrandom(bytes, sizeof bytes, 0) != (ssize_t)sizeof bytes)
        return; /* then functions are refused */
    for (i = 0; i < sizeof bytes; i++)
        sprintf(of_functions + 2 * i, "%02x", bytes[i]);
}

const char *credentials_of_functions(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, make_of_functions);
    return of_functions;
}

/* ministack verifies presigned URLs even when its authentication is off, and knows only its own key. With --auth sigv4,
 * functions need a secret that nobody else has. */
int credentials_are_emulators(const server_options *o)
{
    return o->emulator && !o->is_signed && !o->has_aws_credentials;
}

/* The file may be a pipe, which lii_file_read_text refuses. */
const char *credentials_read(const char *path)
{
    FILE *file = fopen(path, "re");
    const char *why = "the file cannot be read, or is larger than 16 MB";
    char piece[1024];
    lii_buf text;
    size_t n, len;

    if (!file)
        return "the file cannot be read";
    lii_buf_init(&text, &lii_malloc_allocator);
    text.limit = MAX_FILE_BYTES;
    while (text.status == LI_OK && (n = fread(piece, 1, sizeof piece, file)) > 0)
        lii_buf_add(&text, piece, n);
    len = text.len;
    if (!ferror(file) && lii_buf_add_byte(&text, '\0') == LI_OK)
        why = lii_file_make_text(text.data, &len);
    if (!why)
        why = take_keys(text.data);
    fclose(file);
    lii_buf_fini(&text);
    return why;
}

const char *credentials_choose(const char *path, credentials *found)
{
    const char *profile = getenv("AWS_DEFAULT_PROFILE");
    const char *why = NULL;
    lii_profile_keys chosen;
    size_t len;
    char *text = lii_file_read_text(path, &len, &why);

    memset(found, 0, sizeof *found);
    if (!text)
        return why;
    if (!profile || !profile[0])
        profile = getenv("AWS_PROFILE");
    if (lii_profile_choose_keys(text, profile, &chosen)) {
        snprintf(found->id, sizeof found->id, "%.*s", (int)chosen.key.len, chosen.key.ptr);
        snprintf(found->secret, sizeof found->secret, "%.*s", (int)chosen.secret.len, chosen.secret.ptr);
        snprintf(found->token, sizeof found->token, "%.*s", (int)chosen.token.len, chosen.token.ptr);
    } else {
        why =
            "the profile (AWS_PROFILE, [default] or the first one) must contain aws_access_key_id and aws_secret_access_key";
    }
    free(text);
    return why;
}

int32_t credentials_secret(void *user, li_slice id, char *out, size_t size)
{
    int i;

    (void)user;
    for (i = 0; i < n_keys; i++)
        if (strlen(keys[i].id) == id.len && memcmp(keys[i].id, id.ptr, id.len) == 0)
            return snprintf(out, size, "%s", keys[i].secret) < (int)size;
    return id.len == strlen(KEY_OF_FUNCTIONS) && memcmp(id.ptr, KEY_OF_FUNCTIONS, id.len) == 0 &&
           snprintf(out, size, "%s", credentials_of_functions()) < (int)size && out[0];
}

const char *credentials_key_of_functions(const server_options *o)
{
    if (o->has_aws_credentials)
        return NULL;
    return credentials_are_emulators(o) ? KEY_OF_EMULATOR : KEY_OF_FUNCTIONS;
}
