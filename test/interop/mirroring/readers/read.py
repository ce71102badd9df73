"""Takes the arguments of go/main.go, and prints the same."""

import asyncio
import os
import sys

import aiokafka
import kafka

client, bootstrap, topic = sys.argv[1:4]
first_offset, last_offset, fetch_bytes = map(int, sys.argv[4:])
config = {"bootstrap_servers": bootstrap, "max_partition_fetch_bytes": fetch_bytes}


def seek(consumer, partition):
    consumer.assign([partition])
    consumer.seek(partition, first_offset)


def report(record):
    print(record.offset, record.value.decode(), flush=True)
    if record.offset >= last_offset:
        os._exit(0)


async def read_aiokafka():
    async with aiokafka.AIOKafkaConsumer(**config) as consumer:
        seek(consumer, aiokafka.TopicPartition(topic, 0))
        async for record in consumer:
            report(record)


if client == "aiokafka":
    asyncio.run(read_aiokafka())
else:
    consumer = kafka.KafkaConsumer(**config)
    seek(consumer, kafka.TopicPartition(topic, 0))
    for record in consumer:
        report(record)
