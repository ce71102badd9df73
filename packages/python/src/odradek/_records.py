"""Records and their encoding in the fixture protocol."""

import json
from base64 import b64decode, b64encode
from dataclasses import dataclass
from typing import Any

from ._process import JsonObject

Payload = bytes | str | dict[str, Any] | list[Any] | None


@dataclass(frozen=True)
class RecordMetadata:
    """The position of a produced record."""

    partition: int
    offset: int


@dataclass(frozen=True)
class Record:
    """A record read from a topic. The value of a tombstone is None."""

    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


def encode_payload(payload: Payload) -> str | None:
    if payload is None:
        return None
    if isinstance(payload, dict | list):
        payload = json.dumps(payload, separators=(",", ":"), ensure_ascii=False, allow_nan=False)
    return b64encode(payload.encode() if isinstance(payload, str) else payload).decode()


def decode_record(record: JsonObject) -> Record:
    return Record(
        topic=record["topic"],
        partition=record["partition"],
        offset=record["offset"],
        timestamp_ms=record["timestamp"],
        key=_decode_bytes(record["key"]),
        value=_decode_bytes(record["value"]),
        headers=[(header["key"], _decode_bytes(header["value"])) for header in record["headers"]],
    )


def _decode_bytes(text: str | None) -> bytes | None:
    return None if text is None else b64decode(text)
