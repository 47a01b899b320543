/* risky.c - stands for code that you cannot trust with every input, such as an image decoder. The payloads "crash",
 * "hang" and "leak" show its three faults. */
#include "risky.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MEGABYTE = 1 << 20 };

static int has_payload(li_invocation *job, const char *text)
{
    size_t len;
    const char *payload = li_invocation_get_payload(job, &len);

    return len == strlen(text) && memcmp(payload, text, len) == 0;
}

static void leak_memory(void)
{
    static char *volatile block;

    for (int i = 0; i < 400; i++) {
        block = malloc(MEGABYTE);
        if (block)
            memset(block, 1, MEGABYTE);
    }
    pause();
}

int32_t risky(li_invocation *job, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (has_payload(job, "\"crash\"")) {
        fprintf(stderr, "the image has no width\n");
        abort();
    }
    if (has_payload(job, "\"hang\""))
        pause();
    if (has_payload(job, "\"leak\""))
        leak_memory();
    return LI_DONE;
}
