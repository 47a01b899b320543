/* hung.h - the health check for jobs that have timed out and keep their concurrency. */
#ifndef LII_ENGINE_ENVIRONMENT_HUNG_H
#define LII_ENGINE_ENVIRONMENT_HUNG_H

#include <lambdainvoke/engine.h>

/* Returns LI_E_IO if such jobs hold a part of their function's limit, or all of the unreserved concurrency. */
li_status lii_hung_jobs_check(li_engine *engine, li_error *err);

#endif
