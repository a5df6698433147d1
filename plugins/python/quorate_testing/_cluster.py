"""One process of quorate dev."""

import os
import shlex
import subprocess
import tempfile
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from urllib.parse import urlsplit

from . import BINARY
from ._variables import Variables


class ClusterError(Exception):
    """The cluster has not started, or could not be reset."""


class Cluster:
    """A cluster that ends with this process, however that ends."""

    def __init__(self, seed: Path | None) -> None:
        command = [str(BINARY), "dev", "--print", "env", "--exit-with-parent", "--stop-with-stdin"]
        self._owner = os.getpid()
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115
        try:
            # In a session of its own, it survives a signal to the runner's group, and can then remove its data.
            self._process = subprocess.Popen(
                command + (["--seed", str(seed)] if seed else []),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self._errors,
                encoding="utf-8",
                start_new_session=True,
            )
        except OSError as error:
            self._errors.close()
            raise ClusterError(f"Quorate cannot run on this machine: {error}") from None
        assert self._process.stdout
        line = self._process.stdout.readline()
        if not line:
            reason = self._exit_reason()
            self.stop()
            raise ClusterError(f"Quorate did not start: {reason}")
        commands = shlex.split(line)  # unset NAME; unset NAME; export NAME=VALUE NAME=VALUE
        export = commands.index("export")
        self.variables = Variables(
            values=dict(word.split("=", 1) for word in commands[export + 1 :]),
            removed=[word.rstrip(";") for word in commands[1:export:2]],
        )

    def reset(self) -> None:
        """Returns the cluster to its seed."""
        # A forked test cannot wait for its parent's child, so poll() would report an exit.
        if os.getpid() == self._owner and self._process.poll() is not None:
            raise ClusterError(f"Quorate has stopped: {self._exit_reason()}")
        endpoint = self.variables.values["QUORATE_ENDPOINTS"].split(",")[0]
        connection = HTTPConnection(urlsplit(endpoint).netloc, timeout=120)
        try:
            connection.request("POST", "/v3/cluster/reset")
            response = connection.getresponse()
            if response.status != 200:
                raise ClusterError(f"Quorate could not be reset: {response.read().decode()}")
        except (OSError, HTTPException) as error:
            raise ClusterError(f"Quorate could not be reset: {error}") from None
        finally:
            connection.close()

    def stop(self) -> None:
        """Returns when the cluster has ended and has removed its data."""
        with self._errors, self._process:
            self._process.terminate()

    def _exit_reason(self) -> str:
        code = self._process.wait()
        self._errors.seek(0)
        return self._errors.read().decode(errors="replace").strip() or f"its exit code is {code}."
