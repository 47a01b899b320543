/* digits.c - fast base64 encoding of the keys and values of records, which make up most of an event. event.c calls
 * it. */
#include "base/base64.h"
#include "connector/kafka/kafka.h"

/* With AVX2, each step encodes 24 bytes. A shuffle puts three input bytes into each 32-bit element, and multiplications
 * shift their four 6-bit values into separate bytes. Each value then becomes a character by adding the offset of its
 * range: A-Z, a-z, 0-9, + or /. write_many returns the number of bytes that it has encoded. It leaves the last bytes to
 * put_rest, because each step reads 28. */
#if defined __x86_64__ && defined __GNUC__
#include <immintrin.h>

/* The tables have negative bytes, which the intrinsics take as char, also where char is unsigned. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsign-conversion"
#define BOTH(...) _mm256_setr_epi8(__VA_ARGS__, __VA_ARGS__)

__attribute__((target("avx2"))) static size_t write_many(const unsigned char *p, size_t len, char *to)
{
    const __m256i distances = BOTH('a' - 26, '0' - 52, '0' - 52, '0' - 52, '0' - 52, '0' - 52, '0' - 52, '0' - 52,
                                   '0' - 52, '0' - 52, '0' - 52, '+' - 62, '/' - 63, 'A', 0, 0);
    const __m256i threes = BOTH(1, 0, 2, 1, 4, 3, 5, 4, 7, 6, 8, 7, 10, 9, 11, 10);
    size_t at;

    for (at = 0; len - at >= 28; at += 24, to += 32) {
        __m128i first = _mm_loadu_si128((const __m128i *)(const void *)(p + at));
        __m128i second = _mm_loadu_si128((const __m128i *)(const void *)(p + at + 12));
        __m256i v = _mm256_shuffle_epi8(_mm256_inserti128_si256(_mm256_castsi128_si256(first), second, 1), threes);
        __m256i kind;

        v = _mm256_or_si256(
            _mm256_mulhi_epu16(_mm256_and_si256(v, _mm256_set1_epi32(0x0fc0fc00)), _mm256_set1_epi32(0x04000040)),
            _mm256_mullo_epi16(_mm256_and_si256(v, _mm256_set1_epi32(0x003f03f0)), _mm256_set1_epi32(0x01000010)));
        kind = _mm256_or_si256(_mm256_subs_epu8(v, _mm256_set1_epi8(51)),
                               _mm256_and_si256(_mm256_cmpgt_epi8(_mm256_set1_epi8(26), v), _mm256_set1_epi8(13)));
        _mm256_storeu_si256((__m256i *)(void *)to, _mm256_add_epi8(v, _mm256_shuffle_epi8(distances, kind)));
    }
    return at;
}
#pragma GCC diagnostic pop

static int has_many(void)
{
    __builtin_cpu_init();
    return __builtin_cpu_supports("avx2") != 0;
}
#else
static size_t write_many(const unsigned char *p, size_t len, char *to)
{
    (void)p;
    (void)len;
    (void)to;
    return 0;
}

static int has_many(void)
{
    return 0;
}
#endif

/* Encodes the rest, which is shorter than 28 bytes, from a zero-padded copy so that write_many reads nothing beyond
 * it. */
static char *put_rest(char *at, const char *data, size_t len)
{
    size_t n = (len + 2) / 3 * 4;
    size_t padding = n / 4 * 3 - len;
    unsigned char copy[52] = { 0 };
    char text[64];

    memcpy(copy, data, len);
    write_many(copy, len > 24 ? 52 : 28, text);
    memcpy(at, text, n);
    memset(at + n - padding, '=', padding);
    return at + n;
}

char *lii_kafka_digits(char *at, const char *data, size_t len)
{
    lii_buf out = { .data = at, .cap = (len + 2) / 3 * 4 };
    size_t done;

    if (has_many()) {
        done = write_many((const unsigned char *)data, len, at);
        return put_rest(at + done / 3 * 4, data + done, len - done);
    }
    lii_base64(&out, data, len);
    return at + out.len;
}
