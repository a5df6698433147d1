"""Runs each example of the README. The server has the topic that the README creates, and they need nothing else."""

import contextlib
import io
import os
import re
from pathlib import Path
from unittest import TestCase, mock


class Applied(BaseException):
    """Stands for Ctrl+C after a consumer's first commit."""


class Readme(TestCase):
    def test_the_examples_run_as_printed(self) -> None:
        text = (Path(os.environ["TEST_CASES"]).parent / "python" / "README.md").read_text()
        examples = re.findall(r"```python\n(.*?)```\n(?:\n```text\n(.*?)```)?", text, re.DOTALL)
        self.assertTrue(examples)
        for code, expected in examples:
            with (
                self.subTest(code),
                mock.patch("quorate._consumer.Consumer._note_success", side_effect=Applied),
                self.assertNoLogs("quorate"),
                self.assertRaises(Applied) if ".consume_" in code else contextlib.nullcontext(),
            ):
                with contextlib.redirect_stdout(io.StringIO()) as output:
                    exec(code.replace("http://127.0.0.1:2379", os.environ["TEST_ENDPOINT"]), {})
                self.assertEqual(expected, output.getvalue())
