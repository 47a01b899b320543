/* missing.c - operations of AWS that are not there yet: each says so by its name (a 501), instead of "no such path".
 *
 * An operation that is built leaves this table for the one in its own file. tests/integration/api/deployment.py
 * compares the tables with the API model of the SDKs. */
#include "api/aws/aws.h"

static void missing(lii_request *request)
{
    lii_aws_notice(request->api, "lambda %s is not implemented by this server, so test that call on AWS",
                   request->operation);
    lii_reply_error(request, 501, "NotImplementedException", "Service", "%s is not implemented.", request->operation);
}

#define MISSING(method, path, operation) { method, path, operation, missing, LII_DOCUMENT, LII_OPEN }

const lii_route lii_missing_routes[] = {
    MISSING("POST", "/2018-10-31/layers", "CreateLayer"),
    MISSING("DELETE", "/2018-10-31/layers/{}", "DeleteLayer"),
    MISSING("GET", "/2018-10-31/layers/{}", "GetLayer"),
    MISSING("PUT", "/2018-10-31/layers/{}", "UpdateLayer"),
    MISSING("POST", "/2020-04-22/code-signing-configs", "CreateCodeSigningConfig"),
    MISSING("GET", "/2020-04-22/code-signing-configs", "ListCodeSigningConfigs"),
    MISSING("DELETE", "/2020-04-22/code-signing-configs/{}", "DeleteCodeSigningConfig"),
    MISSING("GET", "/2020-04-22/code-signing-configs/{}", "GetCodeSigningConfig"),
    MISSING("PUT", "/2020-04-22/code-signing-configs/{}", "UpdateCodeSigningConfig"),
    MISSING("GET", "/2020-04-22/code-signing-configs/{}/functions", "ListFunctionsByCodeSigningConfig"),
    MISSING("DELETE", "/2020-06-30/functions/{}/code-signing-config", "DeleteFunctionCodeSigningConfig"),
    MISSING("PUT", "/2020-06-30/functions/{}/code-signing-config", "PutFunctionCodeSigningConfig"),
    MISSING("POST", "/2025-11-30/capacity-providers", "CreateCapacityProvider"),
    MISSING("GET", "/2025-11-30/capacity-providers", "ListCapacityProviders"),
    MISSING("DELETE", "/2025-11-30/capacity-providers/{}", "DeleteCapacityProvider"),
    MISSING("GET", "/2025-11-30/capacity-providers/{}", "GetCapacityProvider"),
    MISSING("PUT", "/2025-11-30/capacity-providers/{}", "UpdateCapacityProvider"),
    MISSING("GET", "/2025-11-30/capacity-providers/{}/function-versions", "ListFunctionVersionsByCapacityProvider"),
    MISSING("PUT", "/2025-11-30/functions/{}/function-scaling-config", "PutFunctionScalingConfig"),
    LII_ROUTES_END
};
