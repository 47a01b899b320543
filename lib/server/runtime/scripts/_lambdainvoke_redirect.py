"""Sends a request for an AWS host to the local endpoint if botocore signs it with the placeholder key, which AWS would refuse. The URL
changes just before it is signed, so presigned URLs work too. Cognito's unsigned operations go there if the project has a user pool, and
a request for a pool's public keys if the emulator has that pool. Any other connection to AWS gets a warning. _lambdainvoke_start.py calls
it; redirect.cjs has the same rules for Node.js."""
from __future__ import annotations

import os
import sys

TYPE_CHECKING = False    # importing typing would slow down every cold start
if TYPE_CHECKING:
    from typing import Any

KEY = os.environ.get("LAMBDAINVOKE_PLACEHOLDER_KEY")
AWS_URL = r"(?is)https?://([^/?]+)\.(?:amazonaws\.com(?:\.cn)?|api\.aws)(?::443)?([/?].*|)"
BUCKET_IN_HOST = r"(.+)\.s3(?!-control)(?:[.-]|$)"
POOL_DOCUMENT = r"(https://cognito-idp\.[a-z0-9-]+\.amazonaws\.com(?::443)?/[A-Za-z0-9_-]+/\.well-known/).*"
COGNITO = "cognito_identity_provider"
COGNITO_OPERATION = r"(?i)https?://cognito-(idp|identity)(?:-fips)?\.[^/?]+/?"
USER_POOL_MARK = os.path.join(os.path.dirname(__file__), "has-user-pool")    # the server's scratch.c creates it, maybe after this import
WARNED_HOSTS = (".amazonaws.com", ".amazonaws.com.cn", ".api.aws", ".on.aws", ".amazoncognito.com")
PROBE_TIMEOUT_S = 10


def notify(level: str, text: str) -> None:
    """The server prints such a line once, and keeps it out of the function's log."""
    os.write(1, f"\x1elambdainvoke {level} {text}\n".encode(errors="replace"))


def find_local_url(service: str, url: str) -> str | None:
    import re    # the caller has loaded it

    parts = re.fullmatch(AWS_URL, url)
    endpoint = os.environ.get("AWS_ENDPOINT_URL_" + service.upper()) or os.environ.get("AWS_ENDPOINT_URL")
    if not parts or not endpoint or re.fullmatch(AWS_URL, endpoint):
        return None
    host, path = parts.groups()
    bucket = re.match(BUCKET_IN_HOST, host)
    if service == "s3" and bucket:
        path = f"/{bucket[1]}{path}"
    return endpoint.rstrip("/") + path


def redirect_signer(signer: Any) -> None:
    original = signer.add_auth

    def add_auth(self: Any, request: Any) -> Any:
        key = getattr(getattr(self, "credentials", None), "access_key", None)
        service = getattr(self, "_service_name", "s3")    # only S3 still has signatures without a scope
        if key == KEY and (url := find_local_url(service, request.url)):
            request.url = url
            del request.headers["Host"]
        return original(self, request)

    signer.add_auth = add_auth


def redirect_signers(module: Any) -> None:
    for signer in set(getattr(module, "AUTH_TYPE_MAPS", {}).values()):
        redirect_signer(signer)


def exists(url: str) -> bool:
    import urllib.request

    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=PROBE_TIMEOUT_S).close()
    except OSError:
        return False
    return True


def find_pool_url(url: object) -> str | None:
    """Returns the local URL of a user pool's public document. The probe is not for the keys themselves, which moto has for any pool."""
    import re

    document = re.fullmatch(POOL_DOCUMENT, str(url))
    probe = find_local_url(COGNITO, document[1] + "openid-configuration") if document else None
    return find_local_url(COGNITO, str(url)) if probe and exists(probe) else None


def find_unsigned_url(url: object, headers: Any) -> str | None:
    """Returns the local URL of a pool's document, or of an operation such as SignUp, InitiateAuth or GetId. Those have no signature, and
    carry a password, a code or a token."""
    import re

    operation = re.fullmatch(COGNITO_OPERATION, str(url))
    if not operation:
        return find_pool_url(url)
    if any(str(name).lower() == "authorization" for name in dict(headers or {})) or not os.path.exists(USER_POOL_MARK):
        return None
    return find_local_url(COGNITO if operation[1].lower() == "idp" else "cognito_identity", str(url))


def redirect_url_argument(owner: Any, name: str) -> None:
    """For a method whose arguments begin with the HTTP method and the URL."""
    original = getattr(owner, name)

    def request(self: Any, *arguments: Any, **keywords: Any) -> Any:
        if len(arguments) > 1 and (url := find_unsigned_url(arguments[1], keywords.get("headers"))):
            arguments = (arguments[0], url, *arguments[2:])
        elif url := find_unsigned_url(keywords.get("url"), keywords.get("headers")):
            keywords["url"] = url
        if url:
            keywords.pop("proxy", None)    # aiobotocore has chosen it for AWS's host
        return original(self, *arguments, **keywords)

    request.__dict__["__wrapped__"] = original    # for inspect.signature
    setattr(owner, name, request)


def redirect_prepared(request: Any) -> bool:
    """botocore and Requests pass a prepared request to `send`, after any signature has been added. Returns whether it is now local. Both
    have chosen the proxies for AWS's host by then, so the caller must drop them, or the password would go there without TLS."""
    url = find_unsigned_url(getattr(request, "url", None), getattr(request, "headers", None))
    if url:
        request.url = url
        request.headers.pop("Host", None)
    return bool(url)


def redirect_botocore(module: Any) -> None:
    original = module.URLLib3Session.send

    def send(self: Any, request: Any) -> Any:
        if redirect_prepared(request):
            import copy

            self = copy.copy(self)
            self._proxy_config = module.ProxyConfiguration()
        return original(self, request)

    module.URLLib3Session.send = send


def redirect_requests(module: Any) -> None:
    original = module.Session.send

    def send(self: Any, request: Any, **keywords: Any) -> Any:
        if redirect_prepared(request):
            keywords.pop("proxies", None)
        return original(self, request, **keywords)

    module.Session.send = send


def redirect_urllib(module: Any) -> None:
    original = module.OpenerDirector.open

    def open_url(self: Any, fullurl: Any, *arguments: Any, **keywords: Any) -> Any:
        if isinstance(fullurl, str):
            fullurl = find_unsigned_url(fullurl, None) or fullurl
        elif url := find_unsigned_url(fullurl.full_url, fullurl.header_items()):
            headers = {name: value for name, value in fullurl.header_items() if name != "Host"}
            fullurl = module.Request(url, fullurl.data, headers, method=getattr(fullurl, "method", None))
        return original(self, fullurl, *arguments, **keywords)

    module.OpenerDirector.open = open_url


def warn_of_host(host: object) -> None:
    name = host.decode(errors="replace") if isinstance(host, bytes) else str(host)    # anyio passes bytes
    if name.isprintable() and name.lower().rstrip(".").endswith(WARNED_HOSTS):
        notify("warning", f'{os.environ.get("AWS_LAMBDA_FUNCTION_NAME")} connects to real AWS, at "{name}". '
                          "To keep the call local, give its client the value of AWS_ENDPOINT_URL as the endpoint")


def warn_of_lookups(module: Any) -> None:
    """Nearly every client looks its host up with this function, whatever its protocol."""
    original = module.getaddrinfo

    def getaddrinfo(host: Any, *arguments: Any, **keywords: Any) -> Any:
        warn_of_host(host)
        return original(host, *arguments, **keywords)

    module.getaddrinfo = getaddrinfo


def warn_of_handshakes(module: Any) -> None:
    """A client with a proxy or its own resolver does not call getaddrinfo, but it names the host for TLS."""

    def watch(original: Any) -> Any:
        def wrap(self: Any, *arguments: Any, **keywords: Any) -> Any:
            warn_of_host(keywords.get("server_hostname"))
            return original(self, *arguments, **keywords)

        return wrap

    module.SSLContext.wrap_socket = watch(module.SSLContext.wrap_socket)
    module.SSLContext.wrap_bio = watch(module.SSLContext.wrap_bio)


PATCHES: dict[str, Any] = {
    "botocore.auth": redirect_signers,
    "botocore.httpsession": redirect_botocore,
    "urllib.request": redirect_urllib,
    "urllib3.poolmanager": lambda module: redirect_url_argument(module.PoolManager, "urlopen"),
    "requests.sessions": redirect_requests,
    "httpx._models": lambda module: redirect_url_argument(module.Request, "__init__"),
    "aiohttp.client": lambda module: redirect_url_argument(module.ClientSession, "_request"),
    "socket": warn_of_lookups,
    "ssl": warn_of_handshakes,
}


def patch(module: Any) -> None:
    try:
        PATCHES[module.__name__](module)
    except AttributeError:    # another version of the library, or the project's own module of that name, must still load
        return


class PatchingLoader:
    def __init__(self, loader: Any) -> None:
        self.loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self.loader, name)

    def exec_module(self, module: Any) -> None:
        self.loader.exec_module(module)
        patch(module)


class PatchingFinder:
    """Waits for the import of each library, so that a function without it pays nothing."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> Any:
        if name not in PATCHES:
            return None
        from importlib.machinery import PathFinder

        spec: Any = PathFinder.find_spec(name, path, target)
        if spec and hasattr(spec.loader, "exec_module"):
            spec.loader = PatchingLoader(spec.loader)
        return spec


def install() -> None:
    if not KEY:
        return
    for name in PATCHES.keys() & sys.modules.keys():    # a sitecustomize module may have imported some
        patch(sys.modules[name])
    sys.meta_path.insert(0, PatchingFinder())
