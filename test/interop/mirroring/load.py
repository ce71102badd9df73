"""Writes to the topics plain, compacted and transactional until SIGTERM, and prints a line per round."""

import signal
import sys
import threading

from confluent_kafka import KafkaException, Producer

PARTITIONS = (0, 1)
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
CONFIG = {
    "bootstrap.servers": sys.argv[1],
    "enable.idempotence": True,
    "reconnect.backoff.max.ms": 500,
    "topic.metadata.refresh.interval.ms": 1000,
}

sys.stderr = sys.stdout
stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())


def send(producer, topic, keys, value):
    for partition in PARTITIONS:
        for key in keys:
            producer.produce(topic, value, key, partition, headers={"key": key})


def end_transaction(producer, commits):
    while True:
        try:
            return producer.commit_transaction() if commits else producer.abort_transaction()
        except KafkaException as exception:
            if exception.args[0].txn_requires_abort():
                commits = False
            elif not exception.args[0].retriable():
                raise


plain = {codec: Producer({**CONFIG, "compression.type": codec}) for codec in CODECS}
transactional = [Producer({**CONFIG, "transactional.id": f"load-{i}"}) for i in range(2)]
for producer in transactional:
    producer.init_transactions()

number = 0
while not stopping.wait(0.05):
    number += 1
    for codec, producer in plain.items():
        send(producer, "plain", [f"{number}-{i}" for i in range(5)], f"{codec} " * 20)
    # Compaction removes some batches entirely, and the first and last records of the others.
    keys = ["first", f"kept-{number}", "last"] if number % 3 == 0 else ["first", "last"]
    send(plain[CODECS[number % 5]], "compacted", keys, f"{number} " * 20)
    if number % 9 == 0:
        send(plain["none"], "compacted", [f"kept-{number - 3}"], None)
    # The two transactions overlap.
    outcomes = [(producer, (number + i) % 3 != 0) for i, producer in enumerate(transactional)]
    for producer, commits in outcomes:
        producer.begin_transaction()
        value = "commit" if commits else "abort"
        send(producer, "transactional", [f"{number}-{i}" for i in range(3)], value)
        send(producer, "compacted", [f"outcome-{number % 7}"], value)
    for producer in [*plain.values(), *transactional]:
        producer.flush()
    for producer, commits in outcomes:
        end_transaction(producer, commits)
    print("round", flush=True)
print("finished", flush=True)
