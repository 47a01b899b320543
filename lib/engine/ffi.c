/* ffi.c - the exported forms of macros and inline functions, for bindings in other languages (lambdainvoke/ffi.h). */
#include <lambdainvoke/lambdainvoke.h>

size_t li_z_value(void)
{
    return LI_Z;
}

uint64_t li_never_value(void)
{
    return LI_NEVER;
}

int64_t li_unlimited_value(void)
{
    return LI_UNLIMITED;
}

int64_t li_unreserved_value(void)
{
    return LI_UNRESERVED;
}

uint64_t li_local_queue_delay_value(void)
{
    return LI_LOCAL_QUEUE_DELAY;
}

uint64_t li_after_latest_value(void)
{
    return LI_AFTER_LATEST;
}

uint64_t li_us_ns_value(void)
{
    return LI_US_NS;
}

uint64_t li_ms_ns_value(void)
{
    return LI_MS_NS;
}

uint64_t li_second_ns_value(void)
{
    return LI_SECOND_NS;
}

uint64_t li_minute_ns_value(void)
{
    return LI_MINUTE_NS;
}

uint64_t li_hour_ns_value(void)
{
    return LI_HOUR_NS;
}

const uint64_t *li_histogram_edges_ms_value(void)
{
    static const uint64_t edges[LI_HISTOGRAM_BUCKETS - 1] = LI_HISTOGRAM_EDGES_MS;

    return edges;
}

void li_z_init(li_slice *slice, const char *text)
{
    *slice = li_z(text);
}

void li_member_text_init(li_member *member, const char *name, const char *text)
{
    *member = li_member_text(name, text);
}

void li_member_json_init(li_member *member, const char *name, const char *json)
{
    *member = li_member_json(name, json);
}

void li_member_bytes_init(li_member *member, const char *name, const void *data, size_t len)
{
    *member = li_member_bytes(name, data, len);
}

void li_member_integer_init(li_member *member, const char *name, int64_t number)
{
    *member = li_member_integer(name, number);
}

void li_member_bool_init(li_member *member, const char *name, int32_t is_true)
{
    *member = li_member_bool(name, is_true);
}
