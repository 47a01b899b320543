/* config.h - the settings of the AWS SDKs, from the environment and from the shared files ~/.aws/config and
 * ~/.aws/credentials. They are looked up as botocore does. part.c reads them once for the endpoints, and chain.c for
 * each fetch of credentials. */
#ifndef LII_CONNECTOR_AWS_CONFIG_H
#define LII_CONNECTOR_AWS_CONFIG_H

#include "base/file.h"
#include "base/format/profile.h"
#include "connector/aws/aws.h"

typedef struct lii_aws_file {
    char path[LII_PATH_SIZE];
    char *text;          /* NULL: the file does not exist */
    lii_file_info stamp; /* before it was read */
} lii_aws_file;

typedef struct lii_aws_config {
    lii_aws_file credentials, config;
    const char *profile;
    const char *profile_variable; /* the environment variable that names the profile; NULL: none does */
    char why[LII_AWS_MESSAGE];    /* after a function has returned 0 */
} lii_aws_config;

/* Where the requests for one service go. */
typedef struct lii_aws_route {
    char url[300];     /* "": the host is derived from the region */
    char setting[200]; /* where url comes from, for messages */
    uint32_t variant;  /* of a derived host: LII_AWS_FIPS, LII_AWS_DUAL_STACK */
} lii_aws_route;

/* Functions that return int return 0 after an error, with the reason in why. */
int lii_aws_config_load(lii_aws_config *c); /* call lii_aws_config_end even after an error */
void lii_aws_config_end(lii_aws_config *c);
/* Expands ~ and environment variables in the path, and reads the file if it exists. The caller frees file->text. */
int lii_aws_config_read_file(lii_aws_config *c, const char *path, lii_aws_file *file);
int lii_aws_config_fail(lii_aws_config *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The name of a profile's section in the config file. */
const char *lii_aws_config_section(const lii_aws_config *c, const char *profile, char out[LII_PROFILE_NAME]);
int lii_aws_config_has_profile(const lii_aws_config *c, const char *profile); /* does not set why */
int lii_aws_config_check_syntax(lii_aws_config *c, const char *profile);

/* A setting of a profile, in either file. It is empty if there is none. */
li_slice lii_aws_config_get(const lii_aws_config *c, const char *profile, const char *name);
/* The environment variable, or else the setting of the selected profile. */
li_slice lii_aws_config_choose(const lii_aws_config *c, const char *variable, const char *name);
li_slice lii_aws_config_region(const lii_aws_config *c); /* empty: none is set */
int lii_aws_config_is_true(const lii_aws_config *c, const char *variable, const char *name);

/* id is the service's name in AWS_ENDPOINT_URL_ID. */
int lii_aws_config_route(lii_aws_config *c, const char *id, lii_aws_route *route);
/* The file of trusted certificates, which must be readable; "": those of the system. */
int lii_aws_config_ca_file(lii_aws_config *c, char path[LII_PATH_SIZE]);
/* Refuses the settings that would send botocore's requests to hosts that this library cannot derive. */
int lii_aws_config_check_supported(lii_aws_config *c, const li_engine *engine);

#endif
