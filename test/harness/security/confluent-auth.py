"""Produces the lines of standard input to a topic with confluent-kafka, then consumes and prints them.

    python confluent-auth.py TOPIC PROPERTIES

PROPERTIES is a JSON object of librdkafka properties. With an empty TOPIC, only requests the topic list.
"""

import json
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

TIMEOUT_S = 10
topic, properties = sys.argv[1], json.loads(sys.argv[2])
errors = []


def record_error(error):
    errors.append(str(error))


def check(error, _message=None):
    if error is not None:
        raise KafkaException(error)


producer = Producer({**properties, "error_cb": record_error})
if topic == "":
    try:
        producer.list_topics(timeout=1)
    except KafkaException:
        producer.poll(0)
        sys.exit("\n".join(errors))
    sys.exit(0)

lines = sys.stdin.read().splitlines()
for line in lines:
    producer.produce(topic, line, partition=0, on_delivery=check)
if producer.flush(TIMEOUT_S) > 0:
    sys.exit("\n".join(errors))
consumer = Consumer({**properties, "group.id": topic, "error_cb": record_error})
consumer.assign([TopicPartition(topic, 0, 0)])
for _ in lines:
    message = consumer.poll(TIMEOUT_S)
    if message is None:
        sys.exit("\n".join(errors))
    check(message.error())
    print(message.value().decode())
consumer.close()
