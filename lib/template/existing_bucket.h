/* existing_bucket.h - the Serverless Framework's S3 event with `existing: true`. */
#ifndef LII_TEMPLATE_EXISTING_BUCKET_H
#define LII_TEMPLATE_EXISTING_BUCKET_H

#include "template/sheet.h"

int lii_is_existing_bucket(const lii_resource *r);        /* the custom resource with one function's events */
int lii_is_existing_bucket_helper(const lii_resource *r); /* the function that implements that resource on AWS */
void lii_make_existing_bucket(li_template *t, lii_resource *r);

#endif
