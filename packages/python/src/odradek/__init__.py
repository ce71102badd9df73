"""A temporary Kafka-compatible broker for tests. With pytest, use the ``kafka`` fixture."""

from ._broker import Broker, PendingFault, Topic
from ._errors import OdradekError
from ._records import Record, RecordMetadata

__all__ = ["Broker", "OdradekError", "PendingFault", "Record", "RecordMetadata", "Topic"]
