"""The command quorate."""

import os
import signal
import sys

from . import BINARY


def main() -> None:
    """Replaces this process with the binary, which then gets its signals and has its parent."""
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and the binary would inherit that.
    os.execv(BINARY, [str(BINARY), *sys.argv[1:]])


if __name__ == "__main__":
    main()
