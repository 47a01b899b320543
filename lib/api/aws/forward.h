/* forward.h - requests for the services that the server forwards to an emulator. */
#ifndef LII_API_AWS_FORWARD_H
#define LII_API_AWS_FORWARD_H

#include "api/aws/aws.h"

enum { LII_FORWARD_BYTES = 64 << 20 }; /* the limit of a request's body */

int lii_aws_is_forwarded(const lii_aws_call *call);
/* Responds, now or later. The call is copied. */
void lii_aws_forward(const lii_aws_call *call);
/* The same for a deletion that has succeeded here. The response is empty, whatever the emulator says. */
void lii_aws_forward_deletion(const lii_aws_call *call);

#endif
