import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.request import urlopen

import pytest
from confluent_kafka import Producer

from odradek import Broker, OdradekError, Record, Topic

ORDERS = Topic("orders", partitions=2, configs={"retention.ms": -1})
pytestmark = pytest.mark.odradek(topics=[ORDERS], nodes=None)


def test_records_round_trip(kafka: Broker) -> None:
    kafka.produce("orders", {"id": "é"}, key=b"\xff", headers={"h": None}, partition=1, timestamp_ms=7)
    assert kafka.records("orders") == [
        Record("orders", 1, 0, 7, b"\xff", '{"id":"é"}'.encode(), [("h", None)])
    ]

    kafka.create_topic("large", configs={"retention.ms": 2**63 - 1, "preallocate": False})
    values = [bytes([i]) * 100_000 for i in range(20)]
    with ThreadPoolExecutor(8) as pool:
        positions = list(pool.map(lambda value: kafka.produce("large", value), values))
    records = kafka.records("large")
    assert [records[position.offset].value for position in positions] == values


@pytest.mark.odradek(nodes=3, schema_registry=True, console=True)
def test_cluster_with_faults(kafka: Broker) -> None:
    with urlopen(f"{kafka.schema_registry_url}/subjects") as response:
        assert json.load(response) == []
    with urlopen(f"{kafka.console_url}api/v1/topics") as response:
        assert b"orders" in response.read()

    kafka.fail_next("Produce", error="INVALID_RECORD")
    kafka.clear_faults()
    kafka.fail_next("Produce", error="INVALID_RECORD").clear()
    fault = kafka.fail_next("Produce", error="NOT_ENOUGH_REPLICAS", times=2, topic="orders", client_id="app")
    kafka.stop_nodes(1)
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "client.id": "app"})
    producer.produce("orders", b"retried")
    assert producer.flush(60) == 0
    assert fault.struck == 2

    kafka.kill_nodes(2, 3)
    kafka.start_nodes(1, 2, 3)
    assert [record.value for record in kafka.records("orders")] == [b"retried"]


def test_errors_have_codes(kafka: Broker) -> None:
    with pytest.raises(OdradekError) as raised:
        kafka.create_topic("orders")
    assert raised.value.code == "TOPIC_ALREADY_EXISTS"
    with pytest.raises(OdradekError, match="schema_registry=True"):
        _ = kafka.schema_registry_url
    kafka.close()
    assert not kafka.data_directory.exists()
    with pytest.raises(OdradekError, match="CLOSED"):
        kafka.records("orders")


def test_close_reports_a_crash_and_deletes_the_data(kafka: Broker) -> None:
    kafka._process._process.kill()
    with pytest.raises(OdradekError, match="status -9"):
        kafka.close()
    assert not kafka.data_directory.exists()


def test_invalid_setting() -> None:
    with pytest.raises(OdradekError, match=r"did you mean num\.partitions"):
        Broker(settings={"num.partition": 3})


@pytest.mark.parametrize(
    ("script", "timeout", "message"),
    [
        (None, 60, "LAUNCH_FAILED: cannot run"),
        ("echo broken >&2; exit 3", 60, "status 3\nbroken"),
        ("echo hello", 60, "invalid response.*hello"),
        ("while read -r line; do :; done", 0.05, "TIMEOUT: start"),
    ],
)
def test_broken_executable(
    script: str | None, timeout: float, message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    executable = tmp_path / "broken"
    if script is not None:
        executable.write_text(f"#!/bin/sh\n{script}\n")
        executable.chmod(0o755)
    monkeypatch.setenv("ODRADEK", os.fspath(executable))
    with pytest.raises(OdradekError, match=message):
        Broker(timeout=timeout)


def test_exit_of_a_forked_child_leaves_the_broker_running() -> None:
    program = """
import odradek, os, sys
with odradek.Broker() as broker:
    if os.fork() == 0:
        sys.exit(0)
    assert os.wait()[1] == 0
    broker.create_topic("orders")
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=60)
