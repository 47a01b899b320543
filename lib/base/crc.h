/* crc.h - the CRC-32 of zlib and IEEE 802.3, and a table-driven CRC of any 32-bit polynomial for large inputs. */
#ifndef LII_BASE_CRC_H
#define LII_BASE_CRC_H

#include <stddef.h>
#include <stdint.h>

/* Their polynomials. */
#define LII_CRC_32 UINT32_C(0xEDB88320)
#define LII_CRC_32C UINT32_C(0x82F63B78)

uint32_t lii_crc32(const void *data, size_t len);

typedef struct lii_crc_words {
    uint32_t t[8][256];
} lii_crc_words;

void lii_crc_words_make(lii_crc_words *words, uint32_t polynomial);
uint32_t lii_crc_by_words(const lii_crc_words *words, uint32_t crc, const void *data, size_t len);       /* crc: 0, or of the bytes before */

#endif
