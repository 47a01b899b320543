# The launcher of the server's wheel finds the CA certificates of other distributions. platforms/server-wheel.sh tests the whole wheel.
command -v python3 >/dev/null || { echo 'python3 is missing'; exit 77; }
PYTHONPATH=lib/packaging/server-wheel exec python3 -B - <<'END'
import os
from unittest import mock

import launcher

DEBIAN = "/etc/ssl/certs/ca-certificates.crt"
RED_HAT = "/etc/pki/tls/certs/ca-bundle.crt"
OWN = {"AWS_CA_BUNDLE": "aws.pem", "SSL_CERT_FILE": "ssl.pem"}
CASES = [    # the paths that exist, the user's environment variables, and those of the server
    ({DEBIAN, "/usr/lib/ssl/certs"}, {}, {}),
    ({DEBIAN}, {}, {"SSL_CERT_FILE": DEBIAN}),
    ({RED_HAT}, {}, {"AWS_CA_BUNDLE": RED_HAT, "SSL_CERT_FILE": RED_HAT}),
    ({RED_HAT}, OWN, OWN),
    ({DEBIAN}, {"SSL_CERT_DIR": "certs"}, {"SSL_CERT_DIR": "certs"}),
    (set(), {}, {}),
]

for paths, given, expected in CASES:
    with mock.patch("os.path.exists", paths.__contains__), mock.patch("os.execv"), mock.patch.dict(os.environ, given, clear=True):
        launcher.server()
        assert dict(os.environ) == expected, (paths, given, dict(os.environ))
print(f"{len(CASES)} cases of CA certificates")
END
