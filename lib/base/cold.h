/* cold.h - marks a function that rarely runs, so that the compiler keeps it out of the hot path that calls it. */
#ifndef LII_BASE_COLD_H
#define LII_BASE_COLD_H

#define LII_COLD __attribute__((cold, noinline))

#endif
