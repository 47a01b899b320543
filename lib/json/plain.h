/* plain.h - skip the bytes of a JSON string that mean themselves, sixteen at a time where the processor can. */
#ifndef LII_JSON_PLAIN_H
#define LII_JSON_PLAIN_H

#include <stddef.h>
#include <stdint.h>

#ifdef __SSE2__
#include <emmintrin.h>

/* One bit for each of the 16 bytes at p that is a quote, a backslash, a control byte or not ASCII. The quote changes places with the blank, and
 * is then below all plain ones but the backslash; what is not ASCII is negative. The sign of the difference is the bit. */
static inline unsigned lii_json_special16(const unsigned char *p)
{
    __m128i v = _mm_loadu_si128((const __m128i *)(const void *)p);
    __m128i low = _mm_subs_epi8(_mm_xor_si128(v, _mm_set1_epi8('"' ^ ' ')), _mm_set1_epi8(' ' + 1));

    return (unsigned)_mm_movemask_epi8(_mm_or_si128(low, _mm_cmpeq_epi8(v, _mm_set1_epi8('\\'))));
}

/* One bit for each of the 16 bytes at p that is no space. */
static inline unsigned lii_json_ink16(const unsigned char *p)
{
    __m128i v = _mm_loadu_si128((const __m128i *)(const void *)p);

    return (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(v, _mm_set1_epi8(' '))) ^ 0xFFFFu;
}

/* One bit for each of the 16 bytes at p that is c. */
static inline unsigned lii_json_equal16(const unsigned char *p, char c)
{
    __m128i v = _mm_loadu_si128((const __m128i *)(const void *)p);

    return (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(v, _mm_set1_epi8(c)));
}

/* One bit for each of the 16 bytes at p that is a digit. */
static inline unsigned lii_json_digits16(const unsigned char *p)
{
    __m128i v = _mm_sub_epi8(_mm_loadu_si128((const __m128i *)(const void *)p), _mm_set1_epi8('0'));

    return (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(_mm_min_epu8(v, _mm_set1_epi8(9)), v));
}

enum { LII_JSON_WIDE = 1 };
#elif defined __ARM_NEON && defined __AARCH64EL__
#include <arm_neon.h>

#define LII_JSON_NEON 1

/* One bit for each byte of a comparison's result. NEON has no instruction for it, so each byte keeps its own bit, and neighbours are added. */
static inline unsigned lii_json_bits16(uint8x16_t is_set)
{
    uint8x16_t bits = vandq_u8(is_set, vreinterpretq_u8_u64(vdupq_n_u64(UINT64_C(0x8040201008040201))));

    bits = vpaddq_u8(bits, bits);
    bits = vpaddq_u8(bits, bits);
    bits = vpaddq_u8(bits, bits);
    return vgetq_lane_u16(vreinterpretq_u16_u8(bits), 0);
}

static inline unsigned lii_json_special16(const unsigned char *p)
{
    uint8x16_t v = vld1q_u8(p);
    uint8x16_t low = vcltq_s8(vreinterpretq_s8_u8(veorq_u8(v, vdupq_n_u8('"' ^ ' '))), vdupq_n_s8(' ' + 1));

    return lii_json_bits16(vorrq_u8(low, vceqq_u8(v, vdupq_n_u8('\\'))));
}

static inline unsigned lii_json_equal16(const unsigned char *p, char c)
{
    return lii_json_bits16(vceqq_u8(vld1q_u8(p), vdupq_n_u8((unsigned char)c)));
}

static inline unsigned lii_json_ink16(const unsigned char *p)
{
    return lii_json_equal16(p, ' ') ^ 0xFFFFu;
}

static inline unsigned lii_json_digits16(const unsigned char *p)
{
    return lii_json_bits16(vcleq_u8(vsubq_u8(vld1q_u8(p), vdupq_n_u8('0')), vdupq_n_u8(9)));
}

enum { LII_JSON_WIDE = 1 };
#else
static inline unsigned lii_json_digits16(const unsigned char *p)
{
    (void)p;
    return 0;
}

static inline unsigned lii_json_equal16(const unsigned char *p, char c)
{
    (void)p;
    (void)c;
    return 0;
}

static inline unsigned lii_json_special16(const unsigned char *p)
{
    (void)p;
    return 1;
}

static inline unsigned lii_json_ink16(const unsigned char *p)
{
    (void)p;
    return 1;
}

enum { LII_JSON_WIDE = 0 };
#endif

static inline int lii_json_is_plain(unsigned char c)
{
    return c >= 0x20 && c < 0x80 && c != '"' && c != '\\';
}

/* The first byte in [p, end) that is not plain, or end. */
static inline const unsigned char *lii_json_skip_plain(const unsigned char *p, const unsigned char *end)
{
    while (LII_JSON_WIDE && end - p >= 16) {
        unsigned special = lii_json_special16(p);

        if (special != 0)
            return p + __builtin_ctz(special);
        p += 16;
    }
    while (p < end && lii_json_is_plain(*p))
        p++;
    return p;
}

#endif
