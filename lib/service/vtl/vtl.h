/* vtl.h - API Gateway's mapping templates, which are written in the Velocity Template Language (VTL) of Apache Velocity
 * 1.7.
 *
 * The module is pure: it keeps no state, takes no lock and may be called from any thread. li_vtl_check in
 * lambdainvoke/services.h reports syntax errors, and directives and methods that are not implemented, without rendering
 * the template. */
#ifndef LII_SERVICE_VTL_H
#define LII_SERVICE_VTL_H

#include <lambdainvoke/status.h>

#include "base/buf.h"
#include "base/slice.h"

/* The three JSON members must be valid JSON objects, or empty. */
typedef struct lii_vtl_input {
    li_slice body;    /* $input.body: any bytes. $input.json() and $input.path() parse it when they are first called */
    li_slice params;  /* $input.params(): {"path": {NAME: TEXT}, "querystring": {…}, "header": {…}} */
    li_slice context; /* $context. The engine adds requestOverride and responseOverride */
    li_slice stage_variables; /* $stageVariables */
} lii_vtl_input;

/* Renders a template and appends the result to out. All memory comes from out->allocator.
 *
 * overrides may be NULL. Otherwise it receives what the template assigned to $context.requestOverride and
 * $context.responseOverride, as
 *     {"requestOverride": {"header": {…}, "path": {…}, "querystring": {…}}, "responseOverride": {"header": {…},
 *          "status": 400}}
 * "status" is there only if it was set. The values have the type that the template gave them: a status may be 400 or
 * "400".
 *
 * Errors, each with a line and a column of the template:
 *     LI_E_INVALID      a syntax error, or a method failed where Java's throws an exception, as substring() does beyond
 *                       the end
 *     LI_E_NOTSUP       a directive, method or regular expression that is not implemented
 *     LI_E_JSON         $input.json(), $input.path() or $util.parseJson() was given text that is not JSON
 *     LI_E_TOO_LARGE    the template exceeded the limit on steps, depth, memory or output
 *     LI_E_NOMEM */
li_status lii_vtl_render(li_slice template, const lii_vtl_input *input, lii_buf *out, lii_buf *overrides,
                         li_error *err);

#endif
