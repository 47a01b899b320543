/* access.c - authentication: converts the secrets of SourceAccessConfigurations into settings of librdkafka (ESM-147,
 * 151). */
#include "base/error.h"
#include "connector/kafka/kafka.h"
#include "json/scan.h"

li_status lii_kafka_set(rd_kafka_conf_t *conf, const char *name, const char *value, li_error *err)
{
    char why[256] = "";

    if (rd_kafka_conf_set(conf, name, value, why, sizeof why) == RD_KAFKA_CONF_OK)
        return LI_OK;
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_OPTIONS_UNKNOWN, name, LI_Z, "%s", why);
}

/* The maximum length of one field of a secret. It is ample for a certificate chain. */
enum { SECRET_MOST = 65536 };

static li_status set_member(rd_kafka_conf_t *conf, const li_kafka_options *o, const li_kafka_access *a,
                            const char *member, const char *name, int is_required, li_error *err)
{
    lii_json_value text;
    li_status status;
    size_t len;
    char *value;

    if (!a->secret.ptr)
        return LI_OK;
    text = lii_json_get(lii_json_root(a->secret.ptr, a->secret.len), member, LI_Z);
    if (text.type != LII_JSON_STRING && !is_required)
        return LI_OK;
    if (text.type != LII_JSON_STRING || text.len > SECRET_MOST)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, member, LI_Z,
                        "the secret for %.*s must have a string field \"%s\"", LII_TEXT(a->type), member);
    value = lii_alloc(o->allocator, text.len);
    if (!value)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for an event source");
    len = lii_json_text(text, value, text.len);
    value[len < text.len ? len : text.len - 1] = '\0';
    status = lii_kafka_set(conf, name, value, err);
    memset(value, 0, text.len);
    lii_free(o->allocator, value);
    return status;
}

static li_status set_user(rd_kafka_conf_t *conf, const li_kafka_options *o, const li_kafka_access *a,
                          const char *mechanism, li_error *err)
{
    li_status status = LI_OK;

    if (mechanism)
        status = lii_kafka_set(conf, "security.protocol", "sasl_ssl", err);
    if (status == LI_OK && mechanism)
        status = lii_kafka_set(conf, "sasl.mechanisms", mechanism, err);
    if (status == LI_OK)
        status = set_member(conf, o, a, "username", "sasl.username", 1, err);
    if (status != LI_OK)
        return status;
    return set_member(conf, o, a, "password", "sasl.password", 1, err);
}

/* A certificate selects the protocol ssl. Together with a SASL user it is sasl_ssl, in whichever order they are set. */
static li_status set_tls(rd_kafka_conf_t *conf, li_error *err)
{
    char now[32] = "";
    size_t size = sizeof now;

    rd_kafka_conf_get(conf, "security.protocol", now, &size);
    if (strcmp(now, "sasl_ssl") == 0)
        return LI_OK;
    return lii_kafka_set(conf, "security.protocol", "ssl", err);
}

static li_status set_certificate(rd_kafka_conf_t *conf, const li_kafka_options *o, const li_kafka_access *a,
                                 li_error *err)
{
    li_status status = set_tls(conf, err);

    if (status == LI_OK)
        status = set_member(conf, o, a, "privateKeyPassword", "ssl.key.password", 0, err);
    if (status == LI_OK)
        status = set_member(conf, o, a, "certificate", "ssl.certificate.pem", 1, err);
    if (status != LI_OK)
        return status;
    return set_member(conf, o, a, "privateKey", "ssl.key.pem", 1, err);
}

static li_status set_access(rd_kafka_conf_t *conf, const li_kafka_options *o, const li_kafka_access *a, li_error *err)
{
    li_status status;

    if (lii_slice_is(a->type, "BASIC_AUTH"))
        return set_user(conf, o, a, "PLAIN", err);
    if (lii_slice_is(a->type, "SASL_SCRAM_256_AUTH"))
        return set_user(conf, o, a, "SCRAM-SHA-256", err);
    if (lii_slice_is(a->type, "SASL_SCRAM_512_AUTH"))
        return set_user(conf, o, a, "SCRAM-SHA-512", err);
    if (lii_slice_is(a->type, "CLIENT_CERTIFICATE_TLS_AUTH"))
        return set_certificate(conf, o, a, err);
    if (!lii_slice_is(a->type, "SERVER_ROOT_CA_CERTIFICATE"))
        return lii_fail(
            err, LI_E_NOTSUP, LI_DETAIL_NONE, a->type.ptr, a->type.len,
            "the source access type must be BASIC_AUTH, SASL_SCRAM_256_AUTH, SASL_SCRAM_512_AUTH, CLIENT_CERTIFICATE_TLS_AUTH "
            "or SERVER_ROOT_CA_CERTIFICATE, but is %.*s",
            LII_TEXT(a->type));
    status = set_tls(conf, err);
    if (status != LI_OK)
        return status;
    return set_member(conf, o, a, "certificate", "ssl.ca.pem", 1, err);
}

li_status lii_kafka_set_login(rd_kafka_conf_t *conf, const li_kafka_access *a, li_error *err)
{
    const li_kafka_options o = { .allocator = &lii_malloc_allocator };
    const li_kafka_access file = { LII_S("loginfile"), a->secret };

    if (a->type.len > 0)
        return set_access(conf, &o, a, err);
    return set_user(conf, &o, &file, NULL, err);
}

li_status lii_kafka_access(rd_kafka_conf_t *conf, const li_kafka_options *o, li_error *err)
{
    li_status status = LI_OK;
    li_kafka_access a;
    size_t i;

    for (i = 0; status == LI_OK && i < o->n_access; i++) {
        a.type = lii_measured(o->access[i].type);
        a.secret = lii_measured(o->access[i].secret);
        if (a.type.len > 4 && memcmp(a.type.ptr, "VPC_", 4) == 0)
            continue;
        if (lii_json_check(a.secret.ptr, a.secret.len, LII_JSON_DEPTH, NULL) != 0)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, a.type.ptr, a.type.len,
                            "the secret for %.*s is not valid JSON", LII_TEXT(a.type));
        status = set_access(conf, o, &a, err);
    }
    return status;
}
