/* ffi.h - exported functions for the macros and inline functions that a binding in another language cannot use.
 *
 * bindgen and similar generators drop inline functions, and macros that contain a cast or another macro. The names here
 * follow two rules. The constant LI_X has the function li_x_value. The inline function li_x has li_x_init, which writes
 * to its first argument. The _init function of a struct, which replaces its _INIT macro, is in the header of that
 * struct. C programs need nothing from this header. */
#ifndef LAMBDAINVOKE_FFI_H
#define LAMBDAINVOKE_FFI_H

#include <lambdainvoke/trigger.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Return the constant of the same name: LI_Z, LI_NEVER, LI_UNRESERVED, LI_LOCAL_QUEUE_DELAY and LI_AFTER_LATEST.
 * Threads: any; pure. */
LI_API size_t li_z_value(void);
LI_API uint64_t li_never_value(void);
LI_API int64_t li_unreserved_value(void);
LI_API uint64_t li_local_queue_delay_value(void);
LI_API uint64_t li_after_latest_value(void);

/* Return LI_UNLIMITED. Threads: any; pure. */
LI_API int64_t li_unlimited_value(void);

/* Return a unit of time in nanoseconds. Threads: any; pure. */
LI_API uint64_t li_us_ns_value(void);
LI_API uint64_t li_ms_ns_value(void);
LI_API uint64_t li_second_ns_value(void);
LI_API uint64_t li_minute_ns_value(void);
LI_API uint64_t li_hour_ns_value(void);

/* Return LI_HISTOGRAM_EDGES_MS, as a static array of LI_HISTOGRAM_BUCKETS - 1 numbers. Threads: any;
 * pure. */
LI_API const uint64_t *li_histogram_edges_ms_value(void);

/* Store the result of li_z(text) in *slice. The text is not copied. Threads: any; pure. */
LI_API void li_z_init(li_slice *slice, const char *text);

/* Store the result of li_member_text, or of a related function, in *member. Nothing is copied. Threads: any;
 * pure. */
LI_API void li_member_text_init(li_member *member, const char *name, const char *text);
LI_API void li_member_json_init(li_member *member, const char *name, const char *json);
LI_API void li_member_bytes_init(li_member *member, const char *name, const void *data, size_t len);
LI_API void li_member_integer_init(li_member *member, const char *name, int64_t number);
LI_API void li_member_bool_init(li_member *member, const char *name, int32_t is_true);

#ifdef __cplusplus
}
#endif
#endif
