/* iam.h - policies of identities: those that authorizers answer with, and those of roles. */
#ifndef LII_SERVICE_IAM_H
#define LII_SERVICE_IAM_H

#include "iam/evaluate.h"
#include "trigger/services.h"

/* 1 allowed, 0 denied, -1: it is no policy. What denies counts more than what allows; conditions are not looked at. */
int lii_iam_allows(lii_json_value policy, li_slice action, li_slice resource);
/* The same, but it tells an explicit Deny from the lack of an Allow. */
lii_iam_verdict lii_iam_evaluate(lii_json_value policy, li_slice action, li_slice resource);
/* Whether every statement has Action and Resource and no Condition, so that these functions evaluate all of the policy. */
int lii_iam_is_plain(lii_json_value policy);
/* Does the trigger's role let its service invoke the function? One that is made for the trigger does. */
int lii_role_allows(const li_trigger *t);

#endif
