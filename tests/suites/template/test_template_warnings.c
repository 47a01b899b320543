/* test_template_warnings.c - every way in which a template can protect or integrate an API that is not supported gets a
 * warning with its line, and closes the route. test_gateway.c tests the supported ways. */
#include "support/template_help.h"

#define FUNCTION "Transform: AWS::Serverless-2016-10-31\nResources:\n  F: {Type: 'AWS::Serverless::Function', Properties: {Handler: a.b, Runtime: python3.13}}\n"
/* In each of these, the properties are on line 5. */
#define RESOURCE(type, properties) FUNCTION "  R:\n    {Type: 'AWS::" type "', Properties: {" properties "}}\n"
#define REST(properties) RESOURCE("Serverless::Api", "StageName: s, " properties)
#define EVENT(type, auth) RESOURCE("Serverless::Function", "Handler: a.b, Runtime: python3.13, Events: {E: {Type: " type ", Properties: {Path: /, Method: get, Auth: " auth "}}}")
#define URI "!Sub 'arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${F.Arn}/invocations'"
#define OPERATION(method, text) RESOURCE("ApiGateway::RestApi", "Body: {paths: {/a: {" method ": {" text "}}}}")
#define API "  A: {Type: 'AWS::ApiGateway::RestApi'}\n"
#define METHOD(properties) RESOURCE("ApiGateway::Method", "RestApiId: !Ref A, ResourceId: r, " properties) API
#define ROUTE(protocol, properties, integration) RESOURCE("ApiGatewayV2::Route", "ApiId: !Ref A, Target: integrations/I, " properties) \
    "  A: {Type: 'AWS::ApiGatewayV2::Api', Properties: {ProtocolType: " protocol "}}\n"                                                  \
    "  I: {Type: 'AWS::ApiGatewayV2::Integration', Properties: {ApiId: !Ref A, " integration "}}\n"
#define INTEGRATION(protocol, key, integration) RESOURCE("ApiGatewayV2::Integration", "ApiId: !Ref A, " integration)                     \
    "  A: {Type: 'AWS::ApiGatewayV2::Api', Properties: {ProtocolType: " protocol "}}\n"                                                  \
    "  T: {Type: 'AWS::ApiGatewayV2::Route', Properties: {ApiId: !Ref A, RouteKey: " key ", Target: integrations/R}}\n"
#define FUNCTION_URI "IntegrationType: AWS_PROXY, IntegrationUri: " URI
#define PROXY "Integration: {Type: AWS_PROXY, Uri: " URI "}"
#define EXTENSION "x-amazon-apigateway-integration: {type: aws_proxy, uri: " URI "}"
#define BODY(text, operation) "DefinitionBody: {" text "paths: {/a: {get: {" operation EXTENSION "}}}}"
#define SCHEME(scheme) REST(BODY("securityDefinitions: {S: " scheme "}, ", "security: [{S: []}], "))
#define SOCKET(properties) RESOURCE("Serverless::WebSocketApi", properties)
#define WITH_EVENT(type) "Transform: AWS::Serverless-2016-10-31\nResources:\n  F: {Type: 'AWS::Serverless::Function', Properties: {Handler: a.b, " \
    "Runtime: python3.13, Events: {E: {Type: " type ", Properties: {Path: /, Method: get}}}}}\nGlobals:\n  "

#define IAM "IAM authorization is not supported, so "
#define POLICY "the resource policy of an API is not supported, so every route of the API responds with 501"
#define UNDEFINED "which is not defined, is not supported"

static const struct {
    const char *template, *says;
} closed[] = {
    { REST(
          "Auth: {DefaultAuthorizer: A, Authorizers: {A: {FunctionArn: 'arn:aws:lambda:us-east-1:1:function:x'}}}, " BODY(
              "", "")),
      "R: the authorizer \"A\", whose function is not in this template, is not supported, so GET /a responds with 501" },
    { REST(
          "Auth: {DefaultAuthorizer: A, Authorizers: {A: {FunctionArn: !GetAtt F.Arn, Identity: {ValidationExpression: '(?!a)'}}}}, " BODY(
              "", "")),
      "whose validation expression" },
    { REST("Auth: {DefaultAuthorizer: B}, " BODY("", "")), "which the API's Auth does not define" },
    { REST("Auth: {DefaultAuthorizer: AWS_IAM}, " BODY("", "")), IAM },
    { REST("Auth: {ResourcePolicy: {IpRangeWhitelist: [10.0.0.0/8]}}, " BODY("", "")), POLICY },
    { REST("Policy: {Statement: []}, " BODY("", "")), POLICY },
    { REST(
          "Policy: {Statement: [{Effect: Allow, Principal: '*', Action: 'execute-api:Invoke', Resource: '*', Condition: {a: b}}]}, " BODY(
              "", "")),
      POLICY },
    { REST(BODY("x-amazon-apigateway-policy: {Statement: []}, ", "")), POLICY },
    { REST(BODY("security: [{J: []}], ", "")), UNDEFINED },
    { SCHEME("{type: apiKey, x-amazon-apigateway-authorizer: {type: token}}"),
      "whose function is not in this template" },
    { SCHEME("{type: apiKey, x-amazon-apigateway-authorizer: {type: jwt}}"),
      "whose type this kind of API does not have" },
    { SCHEME("{type: apiKey, x-amazon-apigateway-authorizer: {type: request, identitySource: body, authorizerUri: " URI
             "}}"),
      "identity source \"body\"" },
    { SCHEME("{type: apiKey, name: X-Other}"), "which has no x-amazon-apigateway-authorizer" },
    { SCHEME("{type: oauth2}"), "which has no x-amazon-apigateway-authorizer" },
    { SCHEME("{type: apiKey, x-amazon-apigateway-authtype: awsSigv4}"), IAM },
    { RESOURCE("Serverless::HttpApi",
               "Auth: {DefaultAuthorizer: J, Authorizers: {J: {JwtConfiguration: {}}}}, " BODY("", "")),
      "names no issuer" },
    { RESOURCE("Serverless::HttpApi", "Auth: {EnableIamAuthorizer: true, DefaultAuthorizer: AWS_IAM}, " BODY("", "")),
      IAM },
    { SOCKET("Auth: {AuthType: AWS_IAM}, Routes: {$connect: {FunctionArn: !GetAtt F.Arn}}"), IAM "$connect" },
    { SOCKET("Auth: {AuthType: CUSTOM, AuthArn: elsewhere}, Routes: {$default: {FunctionArn: !GetAtt F.Arn}}"),
      "so $connect responds with 501" },
    { WITH_EVENT("HttpApi") "HttpApi: {Auth: {DefaultAuthorizer: AWS_IAM}}\n", IAM },
    { WITH_EVENT("Api") "Api: {Auth: {ResourcePolicy: {AwsAccountWhitelist: ['1']}}}\n", POLICY },
    { EVENT("Api", "{Authorizer: AWS_IAM}"), "R: event E: " IAM },
    { EVENT("HttpApi", "{Authorizer: AWS_IAM}"), IAM },
    { EVENT("Api", "{ResourcePolicy: {AwsAccountWhitelist: ['1']}}"), POLICY },
    { METHOD("HttpMethod: GET, AuthorizationType: COGNITO_USER_POOLS, " PROXY),
      "an authorizer that is not in this template" },
    { METHOD("HttpMethod: GET, AuthorizationType: AWS_IAM, " PROXY), IAM },
    { METHOD("HttpMethod: OPTIONS, AuthorizationType: AWS_IAM, Integration: {Type: MOCK}"), IAM },
    { METHOD("HttpMethod: GET, RequestValidatorId: abc, " PROXY), "the request validator is not in this template" },
    { METHOD("HttpMethod: GET, Integration: {Type: AWS, Uri: " URI ", RequestTemplates: {a/b: '#macro(a)#end'}}"),
      "the mapping template for a/b" },
    { METHOD("HttpMethod: GET, Integration: {Type: AWS, Uri: " URI
             ", IntegrationResponses: [{StatusCode: 200, SelectionPattern: '(?!a)'}]}"),
      "the selection pattern" },
    { METHOD("HttpMethod: GET, Integration: {Type: AWS_PROXY, Uri: 'arn:aws:lambda:us-east-1:1:function:x'}"),
      "is not a function of this template" },
    { METHOD("HttpMethod: GET, Integration: {Type: HTTP_PROXY, Uri: 'https://example.com/'}"),
      "\"HTTP_PROXY\" is not supported" },
    { ROUTE("WEBSOCKET", "RouteKey: $connect, AuthorizationType: CUSTOM", FUNCTION_URI),
      "an authorizer that is not in this template" },
    { ROUTE("HTTP", "RouteKey: GET /, AuthorizationType: JWT", FUNCTION_URI),
      "an authorizer that is not in this template" },
    { INTEGRATION("WEBSOCKET", "a",
                  "IntegrationType: AWS, IntegrationUri: 'arn:aws:apigateway:us-east-1:sqs:path/1/q'"),
      "with a service in a WebSocket API" },
    { INTEGRATION(
          "WEBSOCKET", "a",
          "IntegrationType: AWS, TemplateSelectionExpression: $request.body.a, RequestTemplates: {a: b}, IntegrationUri: " URI),
      "depends on the message" },
    { INTEGRATION("HTTP", "GET /", "IntegrationType: AWS_PROXY, IntegrationSubtype: StepFunctions-StartExecution"),
      "\"StepFunctions-StartExecution\" is not" },
    { OPERATION("get", "security: [{A: []}], " EXTENSION), UNDEFINED },
    { OPERATION("get", "x-amazon-apigateway-auth: {type: AWS_IAM}, " EXTENSION), IAM },
    { OPERATION("get", "x-amazon-apigateway-integration: {$ref: '#/components/x-amazon-apigateway-integrations/i'}"),
      "is not in the API's definition" },
};

static const struct {
    const char *template, *says;
} warned[] = {
    { REST("Auth: {UsagePlan: {CreateUsagePlan: PER_API, Quota: {Limit: 1}}}"), "usage plan are not supported" },
    { RESOURCE("ApiGateway::UsagePlan", "Throttle: {RateLimit: 1}"), "requests are never throttled" },
    { REST("DefinitionUri: 's3://a/api.yaml'"), "DefinitionUri is not supported unless it is a local file" },
    { RESOURCE("WAFv2::WebACLAssociation", "ResourceArn: a, WebACLArn: b"), "AWS WAF is not supported" },
    { RESOURCE("ElasticLoadBalancingV2::ListenerRule", "Actions: [{Type: authenticate-oidc}]"),
      "\"authenticate-oidc\" is not supported" },
};

static void check_one_warning(const char *template, const char *says)
{
    ck_assert_msg(read_with(template, NULL, 0) == LI_OK, "%s%s", template, problems(1));
    problems(0);
    ck_assert_msg(strncmp(text, "5:", 2) == 0 && strstr(text, says) && strchr(text, '\n')[1] == '\0', "%sgets: %s",
                  template, text);
}

START_TEST(test_a_route_that_is_not_supported_gets_one_warning_at_its_line_and_is_closed)
{
    check_one_warning(closed[_i].template, closed[_i].says);
    ck_assert_msg(strstr(calls("AddTrigger"), "\"unsupported\":") || strstr(calls("AddRoute"), "\"unsupported\":"),
                  "%s", closed[_i].template);
}
END_TEST

START_TEST(test_a_state_machine_and_its_route_each_get_a_warning)
{
    ck_assert_int_eq(
        read_with(RESOURCE("Serverless::StateMachine", "Events: {E: {Type: Api, Properties: {Path: /, Method: get}}}"),
                  NULL, 0),
        LI_OK);
    ck_assert_ptr_nonnull(strstr(problems(0), "4:3: R: state machines are not run"));
    ck_assert_ptr_nonnull(strstr(text, "\n5:67: R: an integration with a state machine is not supported"));
}
END_TEST

START_TEST(test_mutual_tls_closes_the_api)
{
    ck_assert_int_eq(read_with(REST("Domain: {MutualTlsAuthentication: {TruststoreUri: a}}, " BODY("", "")), NULL, 0),
                     LI_OK);
    ck_assert_ptr_nonnull(
        strstr(calls("AddTrigger"), "\"unsupported\":\"This route is not served: mutual TLS authentication"));
}
END_TEST

START_TEST(test_a_feature_of_an_api_that_has_no_effect_gets_one_warning_at_its_line)
{
    check_one_warning(warned[_i].template, warned[_i].says);
}
END_TEST

static const char *const silent[] = {
    REST(
        "Policy: {Statement: [{Effect: Allow, Principal: '*', Action: 'execute-api:Invoke', Resource: 'execute-api:/*'}]}, " BODY(
            "", "")),
    METHOD("HttpMethod: GET, ApiKeyRequired: 'true', Integration: {Type: AWS, Uri: " URI "}"),
    SOCKET(
        "Auth: {AuthType: CUSTOM, AuthArn: !GetAtt F.Arn}, Routes: {$connect: {FunctionArn: !GetAtt F.Arn, ApiKeyRequired: true}}"),
    REST("Auth: {ApiKeyRequired: false, UsagePlan: {CreateUsagePlan: NONE}}"),
    METHOD("HttpMethod: GET, AuthorizationType: NONE, ApiKeyRequired: false, Integration: {Type: AWS_PROXY, Uri: " URI
           "}"),
    METHOD("HttpMethod: OPTIONS, AuthorizationType: NONE, Integration: {Type: MOCK}"),
    OPERATION("options", "security: [], x-amazon-apigateway-integration: {type: mock}"),
    OPERATION("get", "security: [{}], x-amazon-apigateway-integration: {type: aws_proxy, uri: " URI "}"),
    REST("Auth: !If [Never, {ApiKeyRequired: true}, !Ref 'AWS::NoValue']") "Conditions: {Never: !Equals [a, b]}\n",
    FUNCTION "  R: {Type: 'AWS::ApiGateway::Authorizer', Condition: Never}\nConditions: {Never: !Equals [a, b]}\n",
};

START_TEST(test_a_supported_api_gets_no_warning)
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
    tcase_add_loop_test(all, test_a_route_that_is_not_supported_gets_one_warning_at_its_line_and_is_closed, 0,
                        sizeof closed / sizeof closed[0]);
    tcase_add_loop_test(all, test_a_feature_of_an_api_that_has_no_effect_gets_one_warning_at_its_line, 0,
                        sizeof warned / sizeof warned[0]);
    tcase_add_loop_test(all, test_a_supported_api_gets_no_warning, 0, sizeof silent / sizeof silent[0]);
    tcase_add_test(all, test_a_state_machine_and_its_route_each_get_a_warning);
    tcase_add_test(all, test_mutual_tls_closes_the_api);
    suite_add_tcase(suite, all);
    return suite;
}
