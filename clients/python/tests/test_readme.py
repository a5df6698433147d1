"""Runs the examples of the README in order, on a fresh `quorate dev`. Only their ports are replaced."""

import contextlib
import io
import os
import re
import subprocess
import sys
from pathlib import Path
from unittest import TestCase, mock


class Applied(BaseException):
    """Stands for Ctrl+C after a consumer's first commit."""


class Readme(TestCase):
    def test_the_examples_run_as_printed(self) -> None:
        command = [os.environ["TEST_BINARY"], "dev", "--", sys.executable, __file__]
        result = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(0, result.returncode, result.stdout + result.stderr)


def run_examples() -> None:
    text = (Path(os.environ["TEST_CLIENTS"]) / "python" / "README.md").read_text()
    text = text.replace("http://127.0.0.1:2379", os.environ["QUORATE_ENDPOINTS"])
    text = text.replace("127.0.0.1:9092", os.environ["KAFKA_BOOTSTRAP_SERVERS"])
    for arguments in re.findall(r"```sh\nquorate (.*)\n```", text):
        subprocess.run([os.environ["TEST_BINARY"], *arguments.split(), "--timeout", "120"], check=True)
    examples = re.findall(r"```python\n(.*?)```\n(?:\n```text\n(.*?)```)?", text, re.DOTALL)
    assert examples
    for code, expected in examples:
        with (
            mock.patch("quorate._consumer.Consumer._note_success", side_effect=Applied),
            mock.patch("quorate._consumer.Consumer._note_failure", side_effect=AssertionError(code)),
            contextlib.redirect_stdout(io.StringIO()) as output,
            contextlib.suppress(Applied),
        ):
            exec(code, {})
        assert output.getvalue() == expected, code + output.getvalue()


if __name__ == "__main__":
    run_examples()
