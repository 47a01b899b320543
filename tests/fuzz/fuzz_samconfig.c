/* fuzz_samconfig.c - reads any bytes as samconfig.toml, and then as samconfig.yaml. The file can include itself. */
#include "base/os.h"
#include "project_folder.h"

static void read_as(const char *name, const uint8_t *data, size_t size)
{
    li_project_options options = LI_PROJECT_OPTIONS_INIT;
    char path[FILE_PATH_SIZE];

    write_file(name, data, size, path);
    options.flags = LI_PROJECT_CONFIG_ONLY; /* so that the file that env_vars names is not opened */
    if (size % 4 == 0)
        options.config_env = "prod";
    read_project(&options);
    unlink(path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* An input should not depend on files outside the folder. */
    if (size > 0 && (lii_memmem(data, size, "file:///", 8) || lii_memmem(data, size, "../", 3)))
        return 0;
    create_folder();
    read_as("samconfig.toml", data, size);
    read_as("samconfig.yaml", data, size);
    return 0;
}
