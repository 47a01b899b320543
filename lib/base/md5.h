/* md5.h - MD5, for the checksums that events carry. It is not used for security. */
#ifndef LII_BASE_MD5_H
#define LII_BASE_MD5_H

#include <stddef.h>
#include <stdint.h>

void lii_md5(const void *data, size_t len, uint8_t digest[16]);

#endif
