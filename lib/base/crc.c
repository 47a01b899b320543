/* crc.c - CRC-32. Short texts are summed four bits at a time from a constant table, and long ones eight bytes at a time from tables that
 * the caller holds. */
#include "base/crc.h"

uint32_t lii_crc32(const void *data, size_t len)
{
    static const uint32_t table[16] = { 0x00000000, 0x1DB71064, 0x3B6E20C8, 0x26D930AC, 0x76DC4190, 0x6B6B51F4,
                                        0x4DB26158, 0x5005713C, 0xEDB88320, 0xF00F9344, 0xD6D6A3E8, 0xCB61B38C,
                                        0x9B64C2B0, 0x86D3D2D4, 0xA00AE278, 0xBDBDF21C };
    const unsigned char *p = data;
    uint32_t crc = 0xFFFFFFFF;
    size_t i;

    for (i = 0; i < len; i++) {
        crc ^= p[i];
        crc = crc >> 4 ^ table[crc & 15];
        crc = crc >> 4 ^ table[crc & 15];
    }
    return ~crc;
}

void lii_crc_words_make(lii_crc_words *words, uint32_t polynomial)
{
    uint32_t i, k;

    for (i = 0; i < 256; i++) {
        uint32_t c = i;

        for (k = 0; k < 8; k++)
            c = c & 1 ? c >> 1 ^ polynomial : c >> 1;
        words->t[0][i] = c;
    }
    for (i = 0; i < 256; i++)
        for (k = 1; k < 8; k++)
            words->t[k][i] = words->t[k - 1][i] >> 8 ^ words->t[0][words->t[k - 1][i] & 255];
}

uint32_t lii_crc_by_words(const lii_crc_words *words, uint32_t crc, const void *data, size_t len)
{
    const unsigned char *p = data;

    crc = ~crc;
    for (; len >= 8; len -= 8, p += 8)
        crc = words->t[7][(crc ^ p[0]) & 255] ^ words->t[6][(crc >> 8 ^ p[1]) & 255] ^ words->t[5][(crc >> 16 ^ p[2]) & 255] ^
              words->t[4][crc >> 24 ^ p[3]] ^ words->t[3][p[4]] ^ words->t[2][p[5]] ^ words->t[1][p[6]] ^ words->t[0][p[7]];
    for (; len > 0; len--, p++)
        crc = crc >> 8 ^ words->t[0][(crc ^ *p) & 255];
    return ~crc;
}
