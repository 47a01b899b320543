/* fuzz_env_file.c - reads any bytes as a file of environment variables, which is in the .env format or in JSON. */
#include "project_folder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    li_project_options options = LI_PROJECT_OPTIONS_INIT;
    char path[FILE_PATH_SIZE];

    create_folder();
    write_file(".env", data, size, path);
    options.env_file = path;
    read_project(&options);
    unlink(path);
    return 0;
}
