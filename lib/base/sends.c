/* sends.c - holds the process's refusal of sends, which sends.h describes. */
#include "base/sends.h"

static _Atomic(li_private_send_refusal) send_refusal;
static uint64_t refusing_serial; /* written before send_refusal */

int lii_sends_set_refusal(uint64_t engine_serial, li_private_send_refusal refuse)
{
    if (send_refusal)
        return 0;
    refusing_serial = engine_serial;
    send_refusal = refuse;
    return 1;
}

li_status lii_sends_check(uint64_t engine_serial, const char *what, li_error *err)
{
    li_private_send_refusal refuse = send_refusal;

    return refuse && engine_serial == refusing_serial ? refuse(what, err) : LI_OK;
}
