/* redact.h - applies li_uri_redact to an error. */
#ifndef LII_BASE_REDACT_H
#define LII_BASE_REDACT_H

#include <lambdainvoke/part.h>

#include "base/error.h"
#include "base/slice.h"

/* Removes the secrets of uri from the text and the subject of *err, unless status is LI_OK. Returns status. */
li_status lii_redact_error(li_error *err, li_status status, li_slice uri);

#endif
