"""The ``odradek`` command."""

import os
import sys

from ._errors import OdradekError
from ._executable import bundled_executable


def main() -> None:
    """Replace this process with the bundled executable. ODRADEK is ignored, as it may name this command."""
    try:
        executable = bundled_executable()
        os.execv(executable, [executable, *sys.argv[1:]])
    except (OdradekError, OSError) as error:
        sys.exit(f"odradek: {error}")


if __name__ == "__main__":
    main()
