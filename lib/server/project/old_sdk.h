/* old_sdk.h - warnings about AWS SDKs that ignore AWS_ENDPOINT_URL. Each warning is logged once. */
#ifndef SERVER_PROJECT_OLD_SDK_H
#define SERVER_PROJECT_OLD_SDK_H

#include "server/project/project.h"

/* Checks the folder or zip file of a deployed function or layer. seen has the code that this deployment has checked. */
void old_sdk_check(project *proj, const li_stack_resource *resource, const li_project_code *location, lii_table *seen);

#endif
