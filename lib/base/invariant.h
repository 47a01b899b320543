/* invariant.h - assertions about the library's own state.
 *
 * They are active only in the sanitizer, simulation and fuzzer builds, which define LII_ASSERTIONS as 1. A failed one
 * prints its condition and aborts, which the library that users get never does. So an assertion never checks input: a
 * caller's mistake or a damaged file gets an error in every build.
 *
 * A check that walks a whole structure belongs in a function, which is called as `if (LII_ASSERTIONS) check(plan);`. */
#ifndef LII_BASE_INVARIANT_H
#define LII_BASE_INVARIANT_H

#ifndef LII_ASSERTIONS
#define LII_ASSERTIONS 0
#endif

/* The condition must have no side effect. Other builds compile it too, but do not evaluate it. */
#if LII_ASSERTIONS
#include <assert.h>
#define LII_ASSERT(condition) assert(condition)
#else
#define LII_ASSERT(condition) ((void)(0 && (condition)))
#endif

#endif
