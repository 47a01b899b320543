/* crc.c - CRC-32C; and the head of a row, which carries the sum. */
#include <string.h>

#include "storage/sqlite/sqlite.h"

/* The processor's own instruction where it has one: a sixth of the table's time. */
#if defined __x86_64__ && defined __GNUC__
__attribute__((target("sse4.2,crc32"))) static uint32_t crc_of_processor(uint32_t crc, const unsigned char *p, size_t len)
{
    uint64_t sum = crc, eight;

    for (; len >= 8; len -= 8, p += 8) {
        memcpy(&eight, p, sizeof eight);
        sum = __builtin_ia32_crc32di(sum, eight);
    }
    crc = (uint32_t)sum;
    for (; len > 0; len--, p++)
        crc = __builtin_ia32_crc32qi(crc, *p);
    return crc;
}

static int has_instruction(void)
{
    __builtin_cpu_init();
    return __builtin_cpu_supports("sse4.2") != 0;
}
#elif defined __aarch64__ && defined __AARCH64EL__
/* In assembly, because gcc and clang disagree about how one function may use an extension that the rest of the file does not. */
static uint32_t crc_of_processor(uint32_t crc, const unsigned char *p, size_t len)
{
    uint64_t eight;

    for (; len >= 8; len -= 8, p += 8) {
        memcpy(&eight, p, sizeof eight);
        __asm__ volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(eight));
    }
    for (; len > 0; len--, p++)
        __asm__ volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"((uint32_t)*p));
    return crc;
}

static int has_instruction(void)
{
    return lii_os_has_arm_crc();
}
#else
static uint32_t crc_of_processor(uint32_t crc, const unsigned char *p, size_t len)
{
    (void)p;
    (void)len;
    return crc;
}

static int has_instruction(void)
{
    return 0;
}
#endif

void lii_crc_init(lii_crc_table *table)
{
    table->is_in_processor = has_instruction();
    lii_crc_words_make(&table->words, LII_CRC_32C);
}

uint32_t lii_crc(const lii_crc_table *table, uint32_t crc, const void *data, size_t len)
{
    return table->is_in_processor ? ~crc_of_processor(~crc, data, len) : lii_crc_by_words(&table->words, crc, data, len);
}

static uint32_t get32(const unsigned char *p)
{
    return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static uint64_t get64(const unsigned char *p)
{
    return get32(p) | (uint64_t)get32(p + 4) << 32;
}

static void put32(unsigned char *p, uint32_t v)
{
    p[0] = (unsigned char)v;
    p[1] = (unsigned char)(v >> 8);
    p[2] = (unsigned char)(v >> 16);
    p[3] = (unsigned char)(v >> 24);
}

static void put64(unsigned char *p, uint64_t v)
{
    put32(p, (uint32_t)v);
    put32(p + 4, (uint32_t)(v >> 32));
}

/* The sum covers the row's number, the head before it, and the bytes. */
static uint32_t sum_of(const lii_sq *q, uint64_t seq, const unsigned char *head, const char *data, size_t len)
{
    unsigned char number[8];
    uint32_t crc;

    put64(number, seq);
    crc = lii_crc(&q->crc, 0, number, sizeof number);
    crc = lii_crc(&q->crc, crc, head, LII_SQ_HEAD - 4);
    return len ? lii_crc(&q->crc, crc, data, len) : crc;
}

void lii_sq_head_write(const lii_sq *q, const li_event_header *h, uint64_t seq, uint32_t more, const char *data, size_t len,
                       unsigned char head[LII_SQ_HEAD])
{
    memcpy(head, h->id.bytes, 16);
    put64(head + 16, h->accepted_ms);
    put64(head + 24, h->due_ms);
    put32(head + 32, h->lane);
    head[36] = h->starts;
    head[37] = h->function_failures;
    head[38] = (unsigned char)h->system_failures;
    head[39] = (unsigned char)(h->system_failures >> 8);
    put32(head + 40, h->payload_len);
    put32(head + 44, h->tail_len);
    put32(head + 48, more);
    put32(head + 52, sum_of(q, seq, head, data, len));
}

int lii_sq_head_read(const lii_sq *q, const unsigned char *head, size_t head_len, uint64_t seq, const char *data, size_t len,
                     li_event_header *h, uint32_t *more)
{
    if (head_len != LII_SQ_HEAD || get32(head + 52) != sum_of(q, seq, head, data, len))
        return -1;
    memcpy(h->id.bytes, head, 16);
    h->accepted_ms = get64(head + 16);
    h->due_ms = get64(head + 24);
    h->lane = get32(head + 32);
    h->starts = head[36];
    h->function_failures = head[37];
    h->system_failures = (uint16_t)(head[38] | head[39] << 8);
    h->payload_len = get32(head + 40);
    h->tail_len = get32(head + 44);
    *more = get32(head + 48);
    return 0;
}

int lii_sq_state_read(const lii_sq *q, const unsigned char *head, size_t head_len, uint64_t seq, li_event_header *header, uint32_t *more)
{
    li_event_header later;
    uint32_t later_more;

    if (lii_sq_head_read(q, head, head_len, seq, NULL, 0, &later, &later_more) != 0 ||
        memcmp(later.id.bytes, header->id.bytes, sizeof later.id.bytes) != 0)
        return -1;
    header->due_ms = later.due_ms;
    header->starts = later.starts;
    header->function_failures = later.function_failures;
    header->system_failures = later.system_failures;
    *more = later_more;
    return 0;
}
