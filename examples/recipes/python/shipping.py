"""Copies orders to shipments exactly once."""

from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition

CLUSTER: dict[str, str] = {"bootstrap.servers": "localhost:9092"}
GROUP: dict[str, str] = {
    "group.id": "shipping-python",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": "false",
}
PRODUCER: dict[str, str] = {
    "transactional.id": "shipping-python",
    # Otherwise, send_offsets_to_transaction can hang after the only broker restarts.
    "metadata.recovery.strategy": "none",
}


def ship(order: Message, consumer: Consumer, producer: Producer) -> None:
    if order.error():
        raise KafkaException(order.error())
    offsets = [TopicPartition(order.topic(), order.partition(), order.offset() + 1)]
    producer.begin_transaction()
    producer.produce("shipments", key=order.key(), value=order.value())
    producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
    producer.commit_transaction()


def main() -> None:
    producer = Producer(CLUSTER | PRODUCER)
    producer.init_transactions()
    with closing(Consumer(CLUSTER | GROUP)) as consumer, suppress(KeyboardInterrupt):
        consumer.subscribe(["orders"])
        while True:
            if (order := consumer.poll(1)) is not None:
                ship(order, consumer, producer)


if __name__ == "__main__":
    main()
