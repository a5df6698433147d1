"""The quorate binary, and a pytest plugin that gives each worker a cluster."""

from pathlib import Path

__all__ = ["BINARY"]

BINARY = Path(__file__).parent / "bin" / "quorate"
"""The path of the native binary."""
