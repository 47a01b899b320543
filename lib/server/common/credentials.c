/* credentials.c - reads access keys from files in the format of ~/.aws/credentials, and generates the key that
 * functions get. The API looks up secrets here for --auth sigv4, and endpoints.c gets the key of --endpoint-keys. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/file.h"
#include "base/format/profile.h"
#include "server/common/common.h"

enum { MAX_KEYS = 1000, KEY = CREDENTIAL };

/* Read once at the start, then only looked at. */
static struct key {
    char id[KEY], secret[KEY];
} keys[MAX_KEYS];
static int n_keys;
static char of_functions[2 * 20 + 1];

/* The value of "NAME = VALUE" without blanks around it; NULL: the line is of something else. */
static char *value_of(char *line, const char *name)
{
    size_t len = strlen(name);
    char *value;

    line += strspn(line, " \t");
    if (strncmp(line, name, len) != 0)
        return NULL;
    value = line + len + strspn(line + len, " \t");
    if (*value != '=')
        return NULL;
    value += 1 + strspn(value + 1, " \t");
    value[strcspn(value, " \t\r\n")] = '\0';
    return value;
}

/* A profile has both; whichever comes first begins a key. */
static int take_line(char *line)
{
    char *id = value_of(line, "aws_access_key_id");
    char *secret = value_of(line, "aws_secret_access_key");
    int needs_new_key;
    char *to;
    struct key *key;

    if (!id && !secret)
        return 1;
    if (n_keys == 0)
        needs_new_key = 1;
    else if (id)
        needs_new_key = keys[n_keys - 1].id[0] != '\0';
    else
        needs_new_key = keys[n_keys - 1].secret[0] != '\0';
    if (needs_new_key) {
        if (n_keys == MAX_KEYS)
            return 0;
        n_keys++;
    }
    key = &keys[n_keys - 1];
    to = id ? key->id : key->secret;
    return snprintf(to, KEY, "%s", id ? id : secret) < KEY && to[0];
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

const char *credentials_read(const char *path)
{
    FILE *file = fopen(path, "r");
    int is_good = 1;
    int i;
    char line[1024];

    if (!file)
        return "the file cannot be read";
    while (is_good && fgets(line, sizeof line, file))
        is_good = take_line(line);
    fclose(file);
    memset(line, 0, sizeof line);
    for (i = 0; i < n_keys; i++)
        is_good = is_good && keys[i].id[0] && keys[i].secret[0];
    if (is_good && n_keys > 0)
        return NULL;
    return "the file must contain aws_access_key_id and aws_secret_access_key, in the format of ~/.aws/credentials";
}

const char *credentials_choose(const char *path, credentials *found)
{
    const char *why = NULL;
    lii_profile_keys chosen;
    size_t len;
    char *text = lii_file_read(path, &len, &why);
    int is_complete = text && lii_profile_choose_keys(text, getenv("AWS_PROFILE"), &chosen);

    memset(found, 0, sizeof *found);
    if (is_complete) {
        snprintf(found->id, sizeof found->id, "%.*s", (int)chosen.key.len, chosen.key.ptr);
        snprintf(found->secret, sizeof found->secret, "%.*s", (int)chosen.secret.len, chosen.secret.ptr);
        snprintf(found->token, sizeof found->token, "%.*s", (int)chosen.token.len, chosen.token.ptr);
    } else if (text) {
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
