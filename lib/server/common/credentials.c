/* credentials.c - reads access keys from files in the format of ~/.aws/credentials, and generates the key that functions get. The API looks
 * up secrets here for --auth sigv4, and endpoints.c gets the key of --endpoint-keys. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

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
    char *id = value_of(line, "aws_access_key_id"), *secret = value_of(line, "aws_secret_access_key"), *to;
    struct key *key;

    if (!id && !secret)
        return 1;
    if (n_keys == 0 || (id ? keys[n_keys - 1].id : keys[n_keys - 1].secret)[0]) {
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
        return;                  /* then functions are refused */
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
    int is_good = 1, i;
    char line[1024];

    if (!file)
        return "the file cannot be read";
    while (is_good && fgets(line, sizeof line, file))
        is_good = take_line(line);
    fclose(file);
    memset(line, 0, sizeof line);
    for (i = 0; i < n_keys; i++)
        is_good = is_good && keys[i].id[0] && keys[i].secret[0];
    return is_good && n_keys > 0 ? NULL : "the file must contain aws_access_key_id and aws_secret_access_key, in the format of ~/.aws/credentials";
}

const char *credentials_first(const char *path, credentials *found)
{
    FILE *file = fopen(path, "r");
    char line[SESSION_TOKEN + 100];
    int n_profiles = 0;

    memset(found, 0, sizeof *found);
    if (!file)
        return "the file cannot be read";
    while (n_profiles < 2 && fgets(line, sizeof line, file)) {
        const char *id = value_of(line, "aws_access_key_id"), *secret = value_of(line, "aws_secret_access_key"),
                   *token = value_of(line, "aws_session_token");

        n_profiles += line[0] == '[';
        if (n_profiles < 2 && (id || secret || token))
            snprintf(id ? found->id : secret ? found->secret : found->token, token ? SESSION_TOKEN : CREDENTIAL, "%s",
                     id ? id : secret ? secret : token);
    }
    fclose(file);
    return found->id[0] && found->secret[0] ? NULL : "the first profile in the file must contain aws_access_key_id and aws_secret_access_key";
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
