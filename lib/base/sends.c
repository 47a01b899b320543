/* sends.c - holds the process's refusal of sends, which sends.h describes. */
#include "base/sends.h"

static _Atomic(li_private_send_refusal) send_refusal;

void lii_sends_set_refusal(li_private_send_refusal refuse)
{
    send_refusal = refuse;
}

li_status lii_sends_check(const char *what, li_error *err)
{
    li_private_send_refusal refuse = send_refusal;

    return refuse ? refuse(what, err) : LI_OK;
}
