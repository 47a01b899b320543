/* integration.h - direct integrations of API Gateway with AWS services. */
#ifndef LII_API_INTEGRATION_H
#define LII_API_INTEGRATION_H

#include <lambdainvoke/services.h>

#include "api/request.h"

/* A li_http_send. user is the client's lii_request, which has not been answered yet. */
li_status lii_integration_send(void *user, const char *service, const li_http_occurrence *request,
                               li_trigger_answered done, void *state);
/* Appends a response of the query protocol as JSON. Malformed XML gives valid JSON too. */
void lii_integration_xml_to_json(lii_buf *out, li_slice xml);

#endif
