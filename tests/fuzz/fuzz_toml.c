/* fuzz_toml.c - reads any text as TOML. The result is a complete document in which no table has a key twice, or an
 * error with a line. */
#include "ask.h"
#include "template/project/project.h"

static void check_keys(const cJSON *value)
{
    const cJSON *each;

    for (each = value->child; each; each = each->next) {
        if (cJSON_IsObject(value))
            MUST(cJSON_GetObjectItemCaseSensitive(value, each->string) == each);
        check_keys(each);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(1, size + 1);
    char why[400] = "";
    cJSON *document;

    MUST(text);
    if (size > 0)
        memcpy(text, data, size);
    document = lii_toml_read(text, why, sizeof why);
    if (document) {
        MUST(cJSON_IsObject(document) && lii_doc_is_complete(document));
        check_keys(document);
    } else {
        MUST(strncmp(why, "line ", 5) == 0 && !strstr(why, "out of memory"));
    }
    cJSON_Delete(document);
    free(text);
    return 0;
}
