import json
import os
import subprocess
import threading

import pytest


@pytest.fixture(scope="session")
def bootstrap_servers(tmp_path_factory):
    """Runs a broker on a free port for the whole test session."""
    command = [os.environ.get("ODRADEK", "odradek"), "start", "--port", "0", "--log-format", "json"]
    command += ["--data-dir", str(tmp_path_factory.mktemp("odradek"))]
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8") as broker:
        try:
            events = map(json.loads, broker.stdout)
            ready = next((event for event in events if event["event"] == "node.ready"), None)
            if ready is None:
                pytest.fail("Odradek exited during startup")
            # Keep reading the log, or the pipe would fill up.
            threading.Thread(target=broker.stdout.read, daemon=True).start()
            yield ready["connectTo"]
        finally:
            broker.terminate()
            broker.wait()
