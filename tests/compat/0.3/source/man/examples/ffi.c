#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

/* This program uses no macro and no inline function, like a binding. */
int main(void)
{
    li_function_spec spec;
    li_member member;

    if (li_function_spec_init(&spec, sizeof spec) != LI_OK)
        return 1;
    li_z_init(&spec.name, "thumbnail");
    printf("%s measures itself: %d\n", spec.name.ptr, spec.name.len == li_z_value());
    printf("no reserved concurrency: %d\n", spec.reserved_concurrency == li_unreserved_value());
    li_member_integer_init(&member, "seconds", (int64_t)(li_hour_ns_value() / li_second_ns_value()));
    printf("%s: %lld\n", member.name, (long long)member.number);
    return 0;
}
