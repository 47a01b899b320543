/* tenant.c - whose work an invocation is: what a chained invoke says of that is kept here while its function runs
 * (DUR-83). */
#include "durable/live.h"

typedef struct tenant {
    li_id id; /* of the invocation */
    size_t len;
    char text[];
} tenant;

li_status lii_tenant_keep(lii_durables *r, const li_id *id, li_slice name)
{
    tenant *t;
    void *old = NULL;
    li_status status;

    if (name.len == 0)
        return LI_OK;
    t = lii_alloc(r->allocator, sizeof *t + name.len);
    if (!t)
        return LI_E_NOMEM;
    t->id = *id;
    t->len = name.len;
    memcpy(t->text, name.ptr, name.len);
    pthread_mutex_lock(&r->lock);
    status = lii_table_put(&r->tenants, (const char *)t->id.bytes, sizeof t->id, t, &old);
    pthread_mutex_unlock(&r->lock);
    if (status == LI_OK)
        lii_free(r->allocator, old);
    else
        lii_free(r->allocator, t);
    return status;
}

void lii_tenant_forget(lii_durables *r, const li_id *id)
{
    void *t;

    pthread_mutex_lock(&r->lock);
    t = lii_table_remove(&r->tenants, (const char *)id->bytes, sizeof *id);
    pthread_mutex_unlock(&r->lock);
    lii_free(r->allocator, t);
}

void lii_tenants_end(lii_durables *r)
{
    lii_table_free_values(&r->tenants);
}

size_t li_durable_get_tenant(const li_invocation *inv, char out[LI_DURABLE_TENANT_SIZE])
{
    lii_durables *r = inv ? lii_durables_get(li_invocation_get_engine(inv)) : NULL;
    const char *binding;
    const tenant *t;
    size_t len = 0;

    if (r) {
        pthread_mutex_lock(&r->lock);
        t = lii_table_get(&r->tenants, (const char *)lii_invocation_id(inv, &binding)->bytes, sizeof t->id);
        if (t) {
            len = t->len;
            memcpy(out, t->text, len);
        }
        pthread_mutex_unlock(&r->lock);
    }
    out[len] = '\0';
    return len;
}
