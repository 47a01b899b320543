/* profiles.c - explains why a function does not find a profile of ~/.aws, which variables.c hides. It is called when a
 * process starts, and with the process's output. */
#include <stdio.h>
#include <string.h>

#include "server/runtime/runtime.h"

#define ADVICE                                                                                                   \
    "As on AWS, functions do not see the profiles in ~/.aws. Remove the profile from the function, or pass " \
    "--aws-credentials to let functions use your AWS account"

void profiles_check_variables(runtimes *all, const process_spec *of)
{
    const char *name = variables_given(of, "AWS_PROFILE")[0] ? "AWS_PROFILE" : "AWS_DEFAULT_PROFILE";
    int has_own_file = variables_given(of, "AWS_CONFIG_FILE")[0] ||
                       variables_given(of, "AWS_SHARED_CREDENTIALS_FILE")[0];
    char text[500];

    if (all->context->options.has_aws_credentials || has_own_file || !variables_given(of, name)[0])
        return;
    snprintf(text, sizeof text, "%.140s has the environment variable %s. " ADVICE, of->info.name, name);
    machine_notice(all, LI_LOG_WARN, text);
}

/* Only the SDK's error reveals a profile that the code or a .env file names. */
void profiles_check_output(runtimes *all, const char *output, size_t len)
{
    static const char *const errors[] = {
        "The config profile (",                  /* botocore */
        "CredentialsProviderError",              /* JavaScript, version 3 */
        "Missing credentials in config",         /* JavaScript, version 2 */
        "failed to get shared config profile",   /* Go */
        "Profile file contained no credentials", /* Java */
    };

    if (all->context->options.has_aws_credentials)
        return;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (memmem(output, len, errors[i], strlen(errors[i])))
            machine_notice(all, LI_LOG_WARN, "A function's AWS SDK has not found its profile or credentials. " ADVICE);
}
