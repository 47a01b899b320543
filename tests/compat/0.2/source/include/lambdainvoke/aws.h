/* aws.h - let mappings and destinations of an engine reach AWS services, or servers that speak like them, at places that you name.
 *
 * This is the part liblambdainvoke-aws: link with pkg-config lambdainvoke-aws. It stands on libcurl, and has one thread an engine for all
 * requests, from the first one on. It needs liblambdainvoke-sources, whose kinds are added to the engine first. */
#ifndef LAMBDAINVOKE_AWS_H
#define LAMBDAINVOKE_AWS_H

#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The part: its connect takes endpoints of the services that its member services lists. Static. Threads: any; pure.
 * Spec: ESM-70..83, 90..94, 260..265. Since 0.2. */
LI_API const li_part *li_part_aws(void);

#ifdef __cplusplus
}
#endif
#endif
