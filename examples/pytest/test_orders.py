from confluent_kafka import Consumer, Producer


def test_an_order_reaches_its_consumer(bootstrap_servers):
    producer = Producer({"bootstrap.servers": bootstrap_servers})
    producer.produce("orders", key="a-1", value="3 spools")
    assert producer.flush(30) == 0

    consumer = Consumer(
        {"bootstrap.servers": bootstrap_servers, "group.id": "billing", "auto.offset.reset": "earliest"}
    )
    consumer.subscribe(["orders"])
    record = consumer.poll(30)
    consumer.close()
    assert (record.key(), record.value()) == (b"a-1", b"3 spools")
