"""Sends a request for an AWS host to the local endpoint if botocore signs it with the placeholder key, which AWS would refuse. The URL
changes just before it is signed, so presigned URLs work too. _lambdainvoke_start.py calls it; redirect.cjs has the same rule for Node.js."""
from __future__ import annotations

import os
import sys

TYPE_CHECKING = False    # importing typing would slow down every cold start
if TYPE_CHECKING:
    from typing import Any

KEY = os.environ.get("LAMBDAINVOKE_PLACEHOLDER_KEY")
SIGNERS = "botocore.auth"
AWS_URL = r"(?is)https?://([^/?]+)\.(?:amazonaws\.com(?:\.cn)?|api\.aws)(?::443)?([/?].*|)"
BUCKET_IN_HOST = r"(.+)\.s3(?!-control)(?:[.-]|$)"


def find_local_url(service: str, url: str) -> str | None:
    import re    # botocore has loaded it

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


class SignerLoader:
    def __init__(self, loader: Any) -> None:
        self.loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self.loader, name)

    def exec_module(self, module: Any) -> None:
        self.loader.exec_module(module)
        redirect_signers(module)


class SignerFinder:
    """Waits for the import of botocore, so that a function without it pays nothing."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> Any:
        if name != SIGNERS:
            return None
        from importlib.machinery import PathFinder

        spec: Any = PathFinder.find_spec(name, path, target)
        if spec and hasattr(spec.loader, "exec_module"):
            spec.loader = SignerLoader(spec.loader)
        return spec


def install() -> None:
    if not KEY:
        return
    if SIGNERS in sys.modules:    # a sitecustomize module has imported it
        redirect_signers(sys.modules[SIGNERS])
    sys.meta_path.insert(0, SignerFinder())
