"""JSON both ways, as the engine takes it: UTF-8, no NaN, and an error that says what is wrong with a value."""

from __future__ import annotations

import codecs
import json
from typing import Any, Callable

encode_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode
_scan = json.JSONDecoder().scan_once  # type: ignore[attr-defined]


class NotJson(ValueError):
    """A value that JSON does not have."""


def write(value: object, encode: Callable[[object], str] = encode_json) -> bytes:
    try:
        return encode(value).encode()
    except UnicodeEncodeError as error:
        raise NotJson(
            f"text has half a surrogate pair, U+{ord(error.object[error.start]):04X}, which cannot be encoded as UTF-8"
        ) from None
    except RecursionError:
        raise NotJson("it is nested too deeply") from None
    except (TypeError, ValueError) as error:
        raise NotJson(str(error)) from None


def decode_file(data: bytes, errors: str = "strict") -> str:
    """A file is in UTF-16 if it has that byte order mark, and otherwise in UTF-8, with or without a mark."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", errors)
    return data.decode("utf-8-sig", errors)


def read(text: str) -> Any:
    """A JSON text that is known to be one."""
    try:
        value, end = _scan(text, 0)
    except StopIteration:  # it begins with a blank
        return json.loads(text)
    return value if end == len(text) else json.loads(text)


def read_or_bytes(data: bytes) -> Any:
    """A response: JSON, None if it is empty, or else its bytes."""
    try:
        return read(data.decode()) if data else None
    except ValueError:
        return data


def read_or_text(data: bytes) -> Any:
    """What a message has: JSON, or whatever it is."""
    text = data.decode(errors="replace")
    try:
        return json.loads(text)
    except ValueError:
        return text
