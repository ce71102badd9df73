"""Locates the broker's executable."""

import os
import platform
from pathlib import Path

from ._errors import OdradekError


def find_executable() -> str:
    return os.environ.get("ODRADEK") or bundled_executable()


def bundled_executable() -> str:
    path = Path(__file__).parent / "bin" / "odradek"
    if not path.exists():
        raise OdradekError(
            "LAUNCH_FAILED",
            f"this package has no executable for {platform.platform()}; "
            "install Odradek's npm package and set ODRADEK to its odradek command",
        )
    return str(path)
