/* tls.c - implements --tls-cert and --tls-key. libmicrohttpd does not say why it rejects a certificate, so http.c has
 * the files checked here first, with GnuTLS. This file also responds to clients that send plain HTTP, and finds the TLS
 * version and cipher suite that functions are told. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "server/http/http.h"

static int refuse(const char *option, const char *file, const char *why)
{
    log_line(LI_LOG_ERROR, "%s %s: %s", option, file, why);
    return -1;
}

#ifdef SERVER_TLS
#include <gnutls/x509.h>

enum { LONGEST_FILE = 1 << 20, MAX_CHAIN = 16 };

/* All of a file, with a NUL behind it. NULL: said. */
static char *read_file(const char *option, const char *path)
{
    char *text = malloc(LONGEST_FILE + 1);
    FILE *file = fopen(path, "re");
    size_t n = text && file ? fread(text, 1, LONGEST_FILE, file) : 0;
    int failed = !file || ferror(file) ? errno : 0;

    if (file)
        fclose(file);
    if (failed != 0 || n == 0) {
        refuse(option, path, failed != 0 ? strerror(failed) : "the file is empty");
        free(text);
        return NULL;
    }
    text[n] = '\0';
    return text;
}

/* NULL, or what a certificate of the chain is now. */
static const char *wrong_time(const gnutls_x509_crt_t *chain, unsigned n, time_t now)
{
    unsigned i;

    for (i = 0; i < n; i++) {
        if (gnutls_x509_crt_get_expiration_time(chain[i]) < now)
            return i == 0 ? "the certificate has expired" : "an intermediate certificate in the chain has expired";
        if (gnutls_x509_crt_get_activation_time(chain[i]) > now)
            return "the certificate is not valid yet";
    }
    return NULL;
}

static int check_pair(const server_options *o, const gnutls_x509_crt_t *chain, unsigned n, gnutls_x509_privkey_t key)
{
    gnutls_certificate_credentials_t both = NULL;
    const char *why = wrong_time(chain, n, time(NULL));
    int status;

    if (why)
        return refuse("--tls-cert", o->tls_cert, why);
    status = gnutls_certificate_allocate_credentials(&both);
    if (status == 0)
        status = gnutls_certificate_set_x509_key(both, (gnutls_x509_crt_t *)(uintptr_t)chain, (int)n, key);
    if (both)
        gnutls_certificate_free_credentials(both);
    if (status == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
        return refuse("--tls-key", o->tls_key, "the private key does not match the certificate of --tls-cert");
    if (status >= 0)
        return 0;
    return refuse("--tls-cert", o->tls_cert, gnutls_strerror(status));
}

static int check_files(const server_options *o, const tls_files *files)
{
    const gnutls_datum_t cert = { (unsigned char *)files->cert, (unsigned)strlen(files->cert) };
    const gnutls_datum_t secret = { (unsigned char *)files->key, (unsigned)strlen(files->key) };
    gnutls_x509_crt_t chain[MAX_CHAIN];
    gnutls_x509_privkey_t key = NULL;
    unsigned n = MAX_CHAIN;
    int result;

    if (gnutls_x509_crt_list_import(chain, &n, &cert, GNUTLS_X509_FMT_PEM,
                                    GNUTLS_X509_CRT_LIST_IMPORT_FAIL_IF_EXCEED) <= 0)
        return refuse("--tls-cert", o->tls_cert, "the file contains no PEM certificate (-----BEGIN CERTIFICATE-----)");
    if (gnutls_x509_privkey_init(&key) != 0 ||
        gnutls_x509_privkey_import2(key, &secret, GNUTLS_X509_FMT_PEM, NULL, 0) != 0)
        result = refuse("--tls-key", o->tls_key,
                        "the file contains no unencrypted PEM private key (-----BEGIN PRIVATE KEY-----)");
    else
        result = check_pair(o, chain, n, key);
    gnutls_x509_privkey_deinit(key);
    while (n > 0)
        gnutls_x509_crt_deinit(chain[--n]);
    return result;
}

int tls_read(const server_options *o, tls_files *files)
{
    memset(files, 0, sizeof *files);
    if (!o->tls_cert)
        return 0;
    if (MHD_is_feature_supported(MHD_FEATURE_TLS) != MHD_YES)
        return refuse("--tls-cert", o->tls_cert, "the installed libmicrohttpd was built without TLS");
    files->cert = read_file("--tls-cert", o->tls_cert);
    if (files->cert)
        files->key = read_file("--tls-key", o->tls_key);
    else
        files->key = NULL;
    if (files->key && check_files(o, files) == 0)
        return 0;
    return -1;
}

void tls_forget(tls_files *files)
{
    if (files->key)
        explicit_bzero(files->key, strlen(files->key));
    free(files->key);
    free(files->cert);
    memset(files, 0, sizeof *files);
}

/* ---- a client that does not speak TLS */

/* The first byte of a record of TLS is no letter; that of a request is one. It gets an answer that it can read. */
static void answer_plainly(int fd)
{
    static const char text[] = "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n"
                               "{\"Type\":\"User\",\"message\":\"This port requires HTTPS. Use an https:// URL.\"}";
    char rest[4096];
    int n = 0;

    while (n++ < 16 && recv(fd, rest, sizeof rest, MSG_DONTWAIT) > 0) {
    } /* what is left unread would reset the connection before the answer is there */
    send(fd, text, sizeof text - 1, MSG_NOSIGNAL | MSG_DONTWAIT);
    shutdown(fd, SHUT_WR);
}

static ssize_t pull(gnutls_transport_ptr_t user, void *data, size_t size)
{
    peer *p = user;
    ssize_t n = recv(p->fd, data, size, 0);

    if (n <= 0 || p->has_received)
        return n;
    p->has_received = 1;
    if (*(const char *)data < 'A' || *(const char *)data > 'Z')
        return n;
    answer_plainly(p->fd);
    errno = ECONNRESET;
    return -1;
}

static gnutls_session_t session_of(struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    return info ? info->tls_session : NULL;
}

void tls_begin(struct MHD_Connection *connection, peer *p)
{
    gnutls_session_t session = session_of(connection);

    if (!session)
        return;
    gnutls_transport_set_ptr2(session, p, (gnutls_transport_ptr_t)(intptr_t)p->fd);
    gnutls_transport_set_pull_function(session, pull);
}

/* ---- what functions are told */

/* OpenSSL's name for a suite, which is what AWS shows: of TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 it is
 * ECDHE-RSA-AES128-GCM-SHA256. Those of TLS 1.3 have one name. */
static void write_suite(const char *name, int is_13, char *out, size_t size)
{
    const char *between = "";
    size_t n = 0;

    if (is_13)
        n = (size_t)snprintf(out, size, "%s", name);
    while (!is_13 && *name && n < size) {
        int len = (int)strcspn(name, "_");
        char word[16];

        snprintf(word, sizeof word, "%.*s", len, name);
        name += len;
        if (*name == '_')
            name++;
        if (strcmp(word, "TLS") == 0 || strcmp(word, "WITH") == 0 || strcmp(word, "CBC") == 0)
            continue;
        n += (size_t)snprintf(out + n, size - n, "%s%s", between, word);
        between = strcmp(word, "AES") == 0 ? "" : "-";
    }
}

void tls_describe(struct MHD_Connection *connection, peer *p, li_api_request *of)
{
    if (!p->tls_version[0]) {
        gnutls_session_t session = session_of(connection);
        const char *suite = NULL;

        if (!session)
            return;
#if GNUTLS_VERSION_NUMBER >= 0x030704
        suite = gnutls_ciphersuite_get(session);
#endif
        snprintf(p->tls_version, sizeof p->tls_version, "TLSv%s",
                 gnutls_protocol_get_name(gnutls_protocol_get_version(session)) + 3);
        write_suite(suite ? suite : "", strcmp(p->tls_version, "TLSv1.3") == 0, p->tls_cipher, sizeof p->tls_cipher);
    }
    of->tls_version = li_z(p->tls_version);
    of->tls_cipher = li_z(p->tls_cipher);
}

#else

int tls_read(const server_options *o, tls_files *files)
{
    memset(files, 0, sizeof *files);
    if (o->tls_cert)
        return refuse("--tls-cert", o->tls_cert, "this lambdainvoked was built without GnuTLS");
    return 0;
}

void tls_forget(tls_files *files)
{
    (void)files;
}

void tls_begin(struct MHD_Connection *connection, peer *p)
{
    (void)connection;
    (void)p;
}

void tls_describe(struct MHD_Connection *connection, peer *p, li_api_request *of)
{
    (void)connection;
    (void)p;
    (void)of;
}

#endif
