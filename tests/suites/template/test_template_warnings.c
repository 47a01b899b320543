/* test_template_warnings.c - every way in which a template can protect an API, or integrate it without a Lambda proxy, gets a warning that
 * names its line and the consequence. */
#include "support/template_help.h"

#define FUNCTION "Transform: AWS::Serverless-2016-10-31\nResources:\n  F: {Type: 'AWS::Serverless::Function', Properties: {Handler: a.b, Runtime: python3.13}}\n"
/* In each of these, the properties are on line 5. */
#define RESOURCE(type, properties) FUNCTION "  R:\n    {Type: 'AWS::" type "', Properties: {" properties "}}\n"
#define REST(properties) RESOURCE("Serverless::Api", "StageName: s, " properties)
#define EVENT(type, auth) RESOURCE("Serverless::Function", "Handler: a.b, Runtime: python3.13, Events: {E: {Type: " type ", Properties: {Path: /, Method: get, Auth: " auth "}}}")
#define GLOBALS(text) FUNCTION "Globals:\n  " text "\n"
#define URI "!Sub 'arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${F.Arn}/invocations'"
#define OPERATION(method, text) RESOURCE("ApiGateway::RestApi", "Body: {paths: {/a: {" method ": {" text "}}}}")
#define METHOD(properties) RESOURCE("ApiGateway::Method", "RestApiId: a, ResourceId: r, " properties)

#define AUTHORIZER "is not supported: it is never called"
#define IAM "IAM authorization is not supported: signatures are not verified"
#define KEY "is not supported: API keys and quotas are not checked"
#define POLICY "the resource policy of an API is not supported: it is not evaluated"
#define MAPPING "is not supported: mapping templates are not applied"
#define UNSERVED "is not supported: only Lambda proxy integrations are served"

static const struct {
    const char *template, *says;
} warned[] = {
    { REST("Auth: {Authorizers: {A: {FunctionArn: !GetAtt F.Arn}}}"), "R: the authorizer \"A\" " AUTHORIZER },
    { REST("Auth: {DefaultAuthorizer: AWS_IAM}"), IAM },
    { REST("Auth: {ApiKeyRequired: true}"), "ApiKeyRequired " KEY },
    { REST("Auth: {UsagePlan: {CreateUsagePlan: PER_API}}"), "UsagePlan " KEY },
    { REST("Auth: {ResourcePolicy: {IpRangeWhitelist: [10.0.0.0/8]}}"), POLICY },
    { REST("Policy: {Statement: []}"), POLICY },
    { REST("DefinitionUri: api.yaml"), "DefinitionUri is not supported: the routes, authorizers and integrations" },
    { REST("DefinitionBody: {securityDefinitions: {A: {type: apiKey, x-amazon-apigateway-authorizer: {type: token}}}}"), "\"A\" " AUTHORIZER },
    { REST("DefinitionBody: {securityDefinitions: {K: {type: apiKey}}}"), "\"K\" " KEY },
    { REST("DefinitionBody: {securityDefinitions: {S: {type: apiKey, x-amazon-apigateway-authtype: awsSigv4}}}"), IAM },
    { REST("DefinitionBody: {x-amazon-apigateway-policy: {Statement: []}}"), POLICY },
    { RESOURCE("Serverless::HttpApi", "Auth: {Authorizers: {J: {JwtConfiguration: {}}}}"), "\"J\" " AUTHORIZER },
    { RESOURCE("Serverless::HttpApi", "Auth: {EnableIamAuthorizer: true}"), IAM },
    { RESOURCE("Serverless::WebSocketApi", "Auth: {AuthType: CUSTOM, AuthArn: !GetAtt F.Arn}"), "\"CUSTOM\" " AUTHORIZER },
    { RESOURCE("Serverless::WebSocketApi", "Routes: {$connect: {FunctionArn: !GetAtt F.Arn, ApiKeyRequired: true}}"), KEY },
    { RESOURCE("Serverless::StateMachine", "Events: {E: {Type: Api, Properties: {Path: /, Method: get}}}"), "state machine is not supported" },
    { GLOBALS("Api: {Auth: {Authorizers: {A: {UserPoolArn: x}}}}"), "Globals: the authorizer \"A\" " AUTHORIZER },
    { GLOBALS("HttpApi: {Auth: {DefaultAuthorizer: AWS_IAM}}"), IAM },
    { EVENT("Api", "{Authorizer: AWS_IAM}"), "R: event E: " IAM },
    { EVENT("HttpApi", "{Authorizer: AWS_IAM}"), IAM },
    { EVENT("Api", "{ApiKeyRequired: true}"), KEY },
    { EVENT("Api", "{ResourcePolicy: {AwsAccountWhitelist: ['1']}}"), POLICY },
    { METHOD("HttpMethod: GET, AuthorizationType: COGNITO_USER_POOLS"), "\"COGNITO_USER_POOLS\" " AUTHORIZER },
    { METHOD("HttpMethod: GET, AuthorizationType: AWS_IAM"), IAM },
    { METHOD("HttpMethod: GET, ApiKeyRequired: 'true'"), KEY },
    { METHOD("HttpMethod: GET, Integration: {Type: AWS, Uri: " URI "}"), "\"AWS\" " MAPPING },
    { METHOD("HttpMethod: GET, Integration: {Type: MOCK}"), "\"MOCK\" " UNSERVED },
    { METHOD("HttpMethod: GET, Integration: {Type: HTTP_PROXY, Uri: 'https://example.com/'}"), UNSERVED },
    { RESOURCE("ApiGateway::RestApi", "Policy: {Statement: []}"), POLICY },
    { RESOURCE("ApiGatewayV2::Route", "ApiId: a, RouteKey: $connect, AuthorizationType: CUSTOM"), AUTHORIZER },
    { RESOURCE("ApiGatewayV2::Route", "ApiId: a, RouteKey: GET /, AuthorizationType: JWT"), "\"JWT\" " AUTHORIZER },
    { RESOURCE("ApiGatewayV2::Route", "ApiId: a, RouteKey: $connect, ApiKeyRequired: true"), KEY },
    { RESOURCE("ApiGatewayV2::Integration", "ApiId: a, IntegrationType: AWS, IntegrationUri: " URI), MAPPING },
    { RESOURCE("ApiGatewayV2::Integration", "ApiId: a, IntegrationType: AWS_PROXY, IntegrationSubtype: SQS-SendMessage"), UNSERVED },
    { RESOURCE("ApiGatewayV2::Api", "Body: {components: {securitySchemes: {J: {type: oauth2}}}}"), "\"J\" " AUTHORIZER },
    { RESOURCE("ApiGatewayV2::Api", "Body: {security: [{J: []}]}"), "the security requirement \"J\" is not supported" },
    { OPERATION("get", "security: [{A: []}]"), "the security requirement \"A\" is not supported" },
    { OPERATION("get", "x-amazon-apigateway-auth: {type: AWS_IAM}"), IAM },
    { OPERATION("get", "x-amazon-apigateway-integration: {type: aws, uri: " URI "}"), MAPPING },
    { OPERATION("get", "x-amazon-apigateway-integration: {$ref: '#/components/x-amazon-apigateway-integrations/i'}"), "$ref is not supported" },
    { RESOURCE("ElasticLoadBalancingV2::ListenerRule", "Actions: [{Type: authenticate-oidc}]"), "\"authenticate-oidc\" is not supported" },
    { FUNCTION "\n  R: {Type: 'AWS::ApiGateway::Authorizer'}\n", "\"R\" " AUTHORIZER },
    { FUNCTION "\n  R:\n    Type: AWS::ApiGatewayV2::Authorizer\n", "\"R\" " AUTHORIZER },
    { FUNCTION "\n  R: {Type: 'AWS::ApiGateway::ApiKey'}\n", KEY },
    { FUNCTION "\n  R: {Type: 'AWS::ApiGateway::UsagePlan'}\n", KEY },
};

START_TEST(test_a_feature_of_an_api_that_has_no_effect_gets_one_warning_at_its_line)
{
    ck_assert_msg(read_with(warned[_i].template, NULL, 0) == LI_OK, "%s%s", warned[_i].template, problems(1));
    problems(0);
    ck_assert_msg(strncmp(text, "5:", 2) == 0 && strstr(text, warned[_i].says) && strchr(text, '\n')[1] == '\0', "%sgets: %s",
                  warned[_i].template, text);
}
END_TEST

static const char *const silent[] = {
    REST("Auth: {ApiKeyRequired: false, UsagePlan: {CreateUsagePlan: NONE}}"),
    METHOD("HttpMethod: GET, AuthorizationType: NONE, ApiKeyRequired: false, Integration: {Type: AWS_PROXY, Uri: " URI "}"),
    METHOD("HttpMethod: OPTIONS, AuthorizationType: NONE, Integration: {Type: MOCK}"),
    OPERATION("options", "security: [], x-amazon-apigateway-integration: {type: mock}"),
    OPERATION("get", "security: [{}], x-amazon-apigateway-integration: {type: aws_proxy, uri: " URI "}"),
    REST("Auth: !If [Never, {ApiKeyRequired: true}, !Ref 'AWS::NoValue']") "Conditions: {Never: !Equals [a, b]}\n",
    FUNCTION "  R: {Type: 'AWS::ApiGateway::Authorizer', Condition: Never}\nConditions: {Never: !Equals [a, b]}\n",
};

START_TEST(test_an_open_api_with_proxy_integrations_gets_no_warning)
{
    ck_assert_msg(read_with(silent[_i], NULL, 0) == LI_OK, "%s%s", silent[_i], problems(1));
    ck_assert_str_eq(problems(0), "");
}
END_TEST

Suite *suite_template_warnings(void);
Suite *suite_template_warnings(void)
{
    Suite *suite = suite_create("template_warnings");
    TCase *all = tcase_create("APIs");

    tcase_add_checked_fixture(all, NULL, forget_template);
    tcase_add_loop_test(all, test_a_feature_of_an_api_that_has_no_effect_gets_one_warning_at_its_line, 0, sizeof warned / sizeof warned[0]);
    tcase_add_loop_test(all, test_an_open_api_with_proxy_integrations_gets_no_warning, 0, sizeof silent / sizeof silent[0]);
    suite_add_tcase(suite, all);
    return suite;
}
