/* feeder.h - the part of feeder.c that the engine itself calls. base/private/engine.h declares the rest. */
#ifndef LII_ENGINE_FEEDER_H
#define LII_ENGINE_FEEDER_H

#include <lambdainvoke/engine.h>

/* Closes the watch's descriptors in a child of fork. The parent's watch goes on. */
void lii_feeder_abandon(li_engine *engine);

#endif
