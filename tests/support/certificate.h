/* certificate.h - a certificate for a name, signed by itself, and its key; needs openssl. */
#ifndef TESTS_SUPPORT_CERTIFICATE_H
#define TESTS_SUPPORT_CERTIFICATE_H

#include <stdio.h>
#include <stdlib.h>

static inline int can_make_certificates(void)
{
    return system("command -v openssl >/dev/null") == 0;
}

/* FOLDER/NAME.crt and .key; 0: it failed. */
static inline int make_certificate(const char *folder, const char *name, char certificate[200], char key[200])
{
    char command[900];

    snprintf(certificate, 200, "%s/%s.crt", folder, name);
    snprintf(key, 200, "%s/%s.key", folder, name);
    snprintf(
        command, sizeof command,
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout %s -out %s -days 2 -subj /CN=%s "
        "-addext subjectAltName=DNS:%s 2>/dev/null",
        key, certificate, name, name);
    return system(command) == 0;
}

#endif
