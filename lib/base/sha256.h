/* sha256.h - the SHA-256 digest of a block of memory. */
#ifndef LII_BASE_SHA256_H
#define LII_BASE_SHA256_H

#include <stddef.h>
#include <stdint.h>

enum { LII_SHA256_SIZE = 32 };

void lii_sha256(const void *data, size_t len, uint8_t digest[LII_SHA256_SIZE]);

#endif
