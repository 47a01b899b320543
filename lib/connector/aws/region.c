/* region.c - the partitions of AWS, the host names of their services, and the environment variables that configure
 * them. The table follows botocore's partitions.json. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "connector/aws/aws.h"

const lii_aws_partition lii_aws_partitions[] = {
    { "aws-cn", "cn-", "amazonaws.com.cn", "cn-northwest-1" },
    { "aws-us-gov", "us-gov-", "amazonaws.com", "us-gov-west-1" },
    { "aws-eusc", "eusc-de-", "amazonaws.eu", "eusc-de-east-1" },
    { "aws-iso", "us-iso-", "c2s.ic.gov", "us-iso-east-1" },
    { "aws-iso-b", "us-isob-", "sc2s.sgov.gov", "us-isob-east-1" },
    { "aws-iso-e", "eu-isoe-", "cloud.adc-e.uk", "eu-isoe-west-1" },
    { "aws-iso-f", "us-isof-", "csp.hci.ic.gov", "us-isof-south-1" },
    { "aws", NULL, "amazonaws.com", "us-east-1" },
    { NULL, NULL, NULL, NULL },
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
    else if (strcmp(e->service, "dynamodb") == 0)
        snprintf(url, LII_AWS_URL, "https://streams.dynamodb.%s.%s", region, partition->domain);
    else
        snprintf(url, LII_AWS_URL, "https://%s.%s.%s", e->service, region, partition->domain);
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

const char *lii_aws_configured_url(const char *service_id)
{
    char name[60];

    snprintf(name, sizeof name, "AWS_ENDPOINT_URL_%s", service_id);
    if (lii_aws_is_true("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"))
        return NULL;
    if (lii_aws_getenv(name))
        return lii_aws_getenv(name);
    return lii_aws_getenv("AWS_ENDPOINT_URL");
}
