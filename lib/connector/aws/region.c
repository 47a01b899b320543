/* region.c - the partitions of AWS, the host names of their services, and access to environment variables. The
 * names follow botocore's partitions.json and its endpoint rules. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "connector/aws/aws.h"

const lii_aws_partition lii_aws_partitions[] = {
    { "aws-cn", "cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn", "cn-northwest-1" },
    { "aws-us-gov", "us-gov-", "amazonaws.com", "api.aws", "us-gov-west-1" },
    { "aws-eusc", "eusc-de-", "amazonaws.eu", "api.amazonwebservices.eu", "eusc-de-east-1" },
    { "aws-iso", "us-iso-", "c2s.ic.gov", NULL, "us-iso-east-1" },
    { "aws-iso-b", "us-isob-", "sc2s.sgov.gov", NULL, "us-isob-east-1" },
    { "aws-iso-e", "eu-isoe-", "cloud.adc-e.uk", NULL, "eu-isoe-west-1" },
    { "aws-iso-f", "us-isof-", "csp.hci.ic.gov", NULL, "us-isof-south-1" },
    { "aws", NULL, "amazonaws.com", "api.aws", "us-east-1" },
    { NULL, NULL, NULL, NULL, NULL },
};

/* A region comes from an ARN that any client of the API can choose, and becomes part of a host name. The form is
 * checked strictly, because sqs.s3-us-west-2.amazonaws.com, for example, is somebody's bucket. */
const lii_aws_partition *lii_aws_partition_of(const char *region)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz";
    const lii_aws_partition *p = lii_aws_partitions;
    size_t word, digits;

    while (p->prefix && strncmp(region, p->prefix, strlen(p->prefix)) != 0)
        p++;
    if (!p->prefix && (strspn(region, letters) != 2 || region[2] != '-'))
        return NULL;
    region += p->prefix ? strlen(p->prefix) : 3;
    word = strspn(region, letters);
    if (word > 0 && region[word] == '-')
        digits = strspn(region + word + 1, "0123456789");
    else
        digits = 0;
    if (digits > 0 && region[word + 1 + digits] == '\0')
        return p;
    return NULL;
}

/* In GovCloud, the usual endpoints of these services are the FIPS ones. */
static const char *choose_fips_suffix(const lii_aws_endpoint *e, const lii_aws_partition *partition)
{
    const char *usual = "sqs kinesis dynamodb sns events kafka sts";

    if (e->variant & LII_AWS_DUAL_STACK)
        usual = "events kafka";
    if (!(e->variant & LII_AWS_FIPS) ||
        (strcmp(partition->name, "aws-us-gov") == 0 && lii_is_listed(usual, e->service)))
        return "";
    return "-fips";
}

static void derive_url(const lii_aws_endpoint *e, const lii_aws_partition *partition, const char *region,
                       char url[LII_AWS_URL])
{
    int is_dual_stack = (e->variant & LII_AWS_DUAL_STACK) != 0;
    const char *domain = is_dual_stack ? partition->dual_stack_domain : partition->domain;
    const char *name = e->service;
    const char *infix = "";

    if (strcmp(name, "dynamodb") == 0) {
        name = is_dual_stack ? "streams-dynamodb" : "streams.dynamodb";
    } else if (is_dual_stack && strcmp(name, "kafka") == 0) {
        name = "kafka-api";
    } else if (is_dual_stack && strcmp(name, "s3") == 0) {
        infix = ".dualstack";
        domain = partition->domain;
    } else if (strcmp(name, "secretsmanager") == 0 && strcmp(partition->name, "aws-eusc") != 0) {
        domain = partition->domain;
    }
    snprintf(url, LII_AWS_URL, "https://%s%s%s.%s.%s", name, choose_fips_suffix(e, partition), infix, region, domain);
}

int lii_aws_base_url(const lii_aws_endpoint *e, const char *region, char url[LII_AWS_URL], char why[LII_AWS_MESSAGE])
{
    const lii_aws_partition *partition = NULL;

    if (!e->uri)
        partition = lii_aws_partition_of(region);
    url[0] = '\0';
    if (e->uri)
        snprintf(url, LII_AWS_URL, "%s", e->uri);
    else if (!partition)
        snprintf(why, LII_AWS_MESSAGE, "\"%s\" is not the name of an AWS region, such as eu-west-1", region);
    else if (e->partition && e->partition != partition)
        snprintf(why, LII_AWS_MESSAGE, "the region %s is in the partition %s, but the ARN begins with arn:%s:", region,
                 partition->name, e->partition->name);
    else if (e->variant & LII_AWS_DUAL_STACK && !partition->dual_stack_domain)
        snprintf(why, LII_AWS_MESSAGE,
                 "use_dualstack_endpoint is not supported in the partition %s; set an endpoint_url", partition->name);
    else
        derive_url(e, partition, region, url);
    return url[0] != '\0';
}

const char *lii_aws_getenv(const char *name)
{
    const char *value = getenv(name);

    if (value && value[0])
        return value;
    return NULL;
}

int lii_aws_is_true(const char *name)
{
    const char *value = getenv(name);

    return value && strcasecmp(value, "true") == 0;
}
