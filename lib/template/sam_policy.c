/* sam_policy.c - the policy templates of SAM. Roles decide nothing here, but AWS refuses a template whose parameters
 * are missing. */
#include "template/sam.h"

/* NAME/PARAMETER/PARAMETER */
static const char policies[] =
    "AMIDescribePolicy AWSSecretsManagerGetSecretValuePolicy/SecretArn AWSSecretsManagerRotationPolicy/FunctionName "
    "AcmGetCertificatePolicy/CertificateArn AthenaQueryPolicy/WorkGroupName CloudFormationDescribeStacksPolicy CloudWatchDashboardPolicy "
    "CloudWatchDescribeAlarmHistoryPolicy CloudWatchPutMetricPolicy CodeCommitCrudPolicy/RepositoryName CodeCommitReadPolicy/RepositoryName "
    "CodePipelineLambdaExecutionPolicy CodePipelineReadOnlyPolicy/PipelineName ComprehendBasicAccessPolicy CostExplorerReadOnlyPolicy "
    "DynamoDBBackupFullAccessPolicy/TableName DynamoDBCrudPolicy/TableName DynamoDBReadPolicy/TableName DynamoDBReconfigurePolicy/TableName "
    "DynamoDBRestoreFromBackupPolicy/TableName DynamoDBStreamReadPolicy/StreamName/TableName DynamoDBWritePolicy/TableName "
    "EC2CopyImagePolicy/ImageId EC2DescribePolicy EFSWriteAccessPolicy/AccessPoint/FileSystem EKSDescribePolicy EcsRunTaskPolicy/TaskDefinition "
    "ElasticMapReduceAddJobFlowStepsPolicy/ClusterId ElasticMapReduceCancelStepsPolicy/ClusterId "
    "ElasticMapReduceModifyInstanceFleetPolicy/ClusterId ElasticMapReduceModifyInstanceGroupsPolicy/ClusterId "
    "ElasticMapReduceSetTerminationProtectionPolicy/ClusterId ElasticMapReduceTerminateJobFlowsPolicy/ClusterId "
    "ElasticsearchHttpPostPolicy/DomainName EventBridgePutEventsPolicy/EventBusName FilterLogEventsPolicy/LogGroupName "
    "FirehoseCrudPolicy/DeliveryStreamName FirehoseWritePolicy/DeliveryStreamName KMSDecryptPolicy/KeyId KMSEncryptPolicy/KeyId "
    "KMSEncryptPolicy_v2/KeyId KinesisCrudPolicy/StreamName KinesisStreamReadPolicy/StreamName LambdaInvokePolicy/FunctionName "
    "MobileAnalyticsWriteOnlyAccessPolicy OrganizationsListAccountsPolicy PinpointEndpointAccessPolicy/PinpointApplicationId "
    "PollyFullAccessPolicy/LexiconName RekognitionDetectOnlyPolicy RekognitionFacesManagementPolicy/CollectionId RekognitionFacesPolicy "
    "RekognitionLabelsPolicy RekognitionNoDataAccessPolicy/CollectionId RekognitionReadPolicy/CollectionId "
    "RekognitionWriteOnlyAccessPolicy/CollectionId Route53ChangeResourceRecordSetsPolicy/HostedZoneId S3CrudPolicy/BucketName "
    "S3FullAccessPolicy/BucketName S3ReadPolicy/BucketName S3WritePolicy/BucketName SESBulkTemplatedCrudPolicy/IdentityName "
    "SESBulkTemplatedCrudPolicy_v2/IdentityName/TemplateName SESCrudPolicy/IdentityName SESEmailTemplateCrudPolicy "
    "SESSendBouncePolicy/IdentityName SNSCrudPolicy/TopicName SNSPublishMessagePolicy/TopicName SQSPollerPolicy/QueueName "
    "SQSSendMessagePolicy/QueueName SSMParameterReadPolicy/ParameterName SSMParameterWithSlashPrefixReadPolicy/ParameterName "
    "SageMakerCreateEndpointConfigPolicy/EndpointConfigName SageMakerCreateEndpointPolicy/EndpointName ServerlessRepoReadWriteAccessPolicy "
    "StepFunctionsCallbackPolicy/StateMachineName StepFunctionsExecutionPolicy/StateMachineName StepFunctionsExecutionPolicy_v2/StateMachineName "
    "TextractDetectAnalyzePolicy TextractGetResultPolicy TextractPolicy VPCAccessPolicy";

/* Its row; NULL: there is none of this name. */
static const char *find(const char *name)
{
    size_t len = strlen(name);
    const char *c;

    for (c = strstr(policies, name); c; c = strstr(c + 1, name))
        if ((c == policies || c[-1] == ' ') && strchr("/ ", c[len]))
            return c + len;
    return NULL;
}

static void check(li_template *t, const lii_node *policy)
{
    const char *c = find(policy->key);
    const char *end;

    if (!c) {
        lii_wrong_at(t, policy, "unknown policy template \"%.100s\"%s", policy->key,
                     lii_mean(t, policy->key, policies, NULL));
        return;
    }
    for (; *c == '/'; c = end) {
        end = c + 1 + strcspn(c + 1, "/ ");
        if (!lii_tree_get(policy, lii_tree_copy(&t->tree, c + 1, (size_t)(end - c) - 1)))
            lii_wrong_at(t, policy, "%s needs %.*s", policy->key, (int)(end - c) - 1, c + 1);
    }
}

void lii_sam_check_policies(li_template *t, const lii_node *list)
{
    const lii_node *each;

    for (each = lii_tree_first_of(list); each; each = lii_tree_next_of(list, each)) {
        if (!lii_tree_is_map(each) || lii_is_intrinsic(each) || lii_tree_get(each, "Statement"))
            continue;
        if (each->n == 1)
            check(t, each->first);
        else
            lii_wrong_at(t, each, "a policy must be a name, a policy template or a document with a Statement");
    }
}
