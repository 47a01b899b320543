/* private.h - functions that one of our libraries exports only to our other libraries, the server and the packages.
 *
 * They are no part of a release: this header is not installed, the manual does not describe them, and any version may
 * change or remove them. Declare such a function in the header of its subject in private/, with LI_API and a name that
 * begins with li_private_. List it in its library's symbols.txt with the version "private". It then gets the version node
 * li_private_VERSION, so the loader refuses to mix libraries of different versions. tests/house/symbols.sh checks these rules. */
#ifndef LII_BASE_PRIVATE_H
#define LII_BASE_PRIVATE_H

#include "base/private/code.h"
#include "base/private/deploy.h"
#include "base/private/emulator.h"
#include "base/private/engine.h"
#include "base/private/explore.h"
#include "base/private/http.h"
#include "base/private/jobs.h"
#include "base/private/permission.h"
#include "base/private/project.h"
#include "base/private/runtime.h"
#include "base/private/test.h"

#endif
