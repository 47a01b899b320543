/* wanted.c - whether the filters of a mapping let a record pass, whoever polls it. */
#include "mapping/mapping.h"

static li_status write_view(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

li_status lii_mapping_wants(li_mapping *m, const li_item *item, int32_t *wanted)
{
    li_slice data[2] = { { NULL, 0 }, { NULL, 0 } };
    li_writer metadata = { write_view, &m->view };
    li_status status;

    *wanted = 1;
    if (!m->filter)
        return LI_OK;
    lii_buf_clear(&m->view);
    status = m->ops.view(m->source.self, item, &metadata, data);
    return status == LI_OK ? m->filtering.passes(m->filter, m->view.data, m->view.len, data, wanted) : status;
}
