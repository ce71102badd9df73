"""The ``kafka`` fixture and the ``odradek`` marker. pytest loads this module through an entry point."""

from collections.abc import Iterator
from typing import Any

import pytest

from ._broker import Broker


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "odradek(**options): arguments of odradek.Broker for the kafka fixture"
    )


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A new broker for each test. A test's ``odradek`` marker overrides those of its class and module."""
    options: dict[str, Any] = {}
    for marker in request.node.iter_markers("odradek"):
        if marker.args:
            raise TypeError("the odradek marker takes only keyword arguments, such as topics=['orders']")
        options = {**marker.kwargs, **options}
    with Broker(**options) as broker:
        yield broker
