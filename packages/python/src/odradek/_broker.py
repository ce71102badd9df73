from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from ._errors import OdradekError
from ._process import FixtureProcess, JsonObject
from ._records import Payload, Record, RecordMetadata, decode_record, encode_payload

Settings = Mapping[str, str | int | float | bool]


@dataclass(frozen=True)
class Topic:
    """A topic to create at startup. ``partitions`` defaults to the broker's ``num.partitions``."""

    name: str
    partitions: int | None = None
    configs: Settings | None = None


class Broker:
    """A broker or cluster on free loopback ports. Methods are thread-safe and raise OdradekError."""

    def __init__(
        self,
        *,
        topics: Iterable[str | Topic] = (),
        settings: Settings | None = None,
        nodes: int | None = None,
        schema_registry: bool = False,
        console: bool = False,
        timeout: float = 60,
    ) -> None:
        """Start the broker and wait until the topics exist.

        ``settings`` are Kafka broker configs. ``nodes`` starts a cluster whose nodes, numbered from 1, can be
        stopped and restarted. ``timeout`` limits startup and each later call, in seconds.
        """
        if isinstance(topics, str | Mapping):
            raise TypeError("topics must be a list of names or Topic objects")
        self._process = FixtureProcess(timeout)
        try:
            self._started = self._process.start(
                topics=[_encode_topic(topic) for topic in topics],
                settings=_encode_settings(settings),
                nodes=nodes,
                schemaRegistry=schema_registry,
                console=console,
            )
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Broker:
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.close()

    @property
    def bootstrap_servers(self) -> str:
        """The value for a client's ``bootstrap.servers``."""
        return str(self._started["bootstrapServers"])

    @property
    def schema_registry_url(self) -> str:
        """The registry's URL. Requires ``schema_registry=True``."""
        return self._url("schemaRegistryUrl", "schema_registry")

    @property
    def console_url(self) -> str:
        """The URL of the console and HTTP API. Requires ``console=True``."""
        return self._url("consoleUrl", "console")

    @property
    def data_directory(self) -> Path:
        """The temporary directory that ``close`` deletes."""
        return Path(self._started["dataDirectory"])

    def create_topic(self, name: str, partitions: int | None = None, configs: Settings | None = None) -> None:
        """Create a topic, which must not exist yet."""
        self._process.call("createTopic", **_encode_topic(Topic(name, partitions, configs)))

    def produce(
        self,
        topic: str,
        value: Payload,
        *,
        key: Payload = None,
        headers: Mapping[str, Payload] | Iterable[tuple[str, Payload]] = (),
        partition: int | None = None,
        timestamp_ms: int | None = None,
    ) -> RecordMetadata:
        """Produce a record and wait for its acknowledgment. A dict or list is serialized as JSON."""
        pairs = headers.items() if isinstance(headers, Mapping) else headers
        result = self._process.call(
            "produce",
            topic=topic,
            key=encode_payload(key),
            value=encode_payload(value),
            headers=[{"key": name, "value": encode_payload(payload)} for name, payload in pairs],
            partition=partition,
            timestamp=timestamp_ms,
        )
        return RecordMetadata(result["partition"], result["offset"])

    def records(self, topic: str) -> list[Record]:
        """Return the topic's committed records, sorted by partition and offset."""
        return [decode_record(record) for record in self._process.call("records", topic=topic)["records"]]

    def fail_next(
        self,
        api: str,
        *,
        error: str | None = None,
        disconnect: Literal["before", "after"] | None = None,
        delay_ms: int = 0,
        times: int = 1,
        topic: str | None = None,
        client_id: str | None = None,
    ) -> PendingFault:
        """Inject a fault into the next ``times`` requests of an API such as ``Produce``.

        ``error`` is a Kafka error name. ``disconnect`` closes the connection before or after the request is
        processed. ``topic`` and ``client_id`` restrict the fault to matching requests.
        """
        result = self._process.call(
            "failNext",
            api=api,
            error=error,
            disconnect=disconnect,
            delayMs=delay_ms,
            times=times,
            topic=topic,
            clientId=client_id,
        )
        return PendingFault(self._process, result["faultId"])

    def clear_faults(self) -> None:
        """Cancel all pending faults."""
        self._process.call("clearFaults")

    def stop_nodes(self, *node_ids: int) -> None:
        """Shut nodes down gracefully."""
        self._process.call("stopNodes", nodeIds=node_ids)

    def kill_nodes(self, *node_ids: int) -> None:
        """Crash nodes: drop their connections and flush nothing."""
        self._process.call("killNodes", nodeIds=node_ids)

    def start_nodes(self, *node_ids: int) -> None:
        """Restart nodes with their ports and data, and wait until they serve clients."""
        self._process.call("startNodes", nodeIds=node_ids)

    def close(self) -> None:
        """Stop the broker and delete its data. Fails if it has crashed. Repeated calls have no effect."""
        self._process.close()

    def _url(self, field: str, option: str) -> str:
        if self._started[field] is None:
            raise OdradekError("NOT_ENABLED", f"start the broker with {option}=True to use this URL")
        return str(self._started[field])


class PendingFault:
    """A fault injected by ``Broker.fail_next``."""

    def __init__(self, process: FixtureProcess, fault_id: int) -> None:
        self._process = process
        self._fault_id = fault_id

    @property
    def struck(self) -> int:
        """The number of requests affected so far."""
        return int(self._process.call("faultStatus", faultId=self._fault_id)["struck"])

    def clear(self) -> None:
        """Cancel the fault."""
        self._process.call("clearFault", faultId=self._fault_id)


def _encode_topic(topic: str | Topic) -> JsonObject:
    if isinstance(topic, str):
        return {"name": topic}
    return {"name": topic.name, "partitions": topic.partitions, "configs": _encode_settings(topic.configs)}


def _encode_settings(settings: Settings | None) -> JsonObject:
    # As a JSON number, a 64-bit integer would be rounded.
    return {name: str(value) if type(value) is int else value for name, value in (settings or {}).items()}
