/* json_schema.h - validates a request body against a model of API Gateway, which is a JSON Schema of draft 4.
 *
 * The module is pure: it keeps no state, takes no lock and may be called from any thread. li_json_schema_check in
 * lambdainvoke/services.h reports malformed schemas and keywords that are not implemented. */
#ifndef LII_SERVICE_JSON_SCHEMA_H
#define LII_SERVICE_JSON_SCHEMA_H

#include <lambdainvoke/status.h>

#include "base/alloc.h"
#include "base/slice.h"

/* schema is a valid JSON text. models is empty, or a valid JSON object {NAME: SCHEMA} of the API's other models. A $ref
 * names one of them as https://apigateway.amazonaws.com/restapis/ID/models/NAME, #/components/schemas/NAME or
 * #/definitions/NAME, or points into its own schema.
 *
 * Returns LI_OK if the body is valid. Otherwise err->text is the text for $context.error.validationErrorString:
 *     LI_E_INVALID      the body violates the schema
 *     LI_E_JSON         the body is not JSON
 *     LI_E_NOTSUP       the schema has a $ref or a pattern that li_json_schema_check would have reported
 *     LI_E_TOO_LARGE    validation exceeded the limit on steps or depth
 *     LI_E_NOMEM */
li_status lii_json_schema_validate(const li_allocator *allocator, li_slice schema, li_slice models, li_slice body,
                                   li_error *err);

#endif
