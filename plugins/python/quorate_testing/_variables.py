"""The environment that leads clients to a cluster."""

import os
import re
from dataclasses import dataclass

_ADDRESS = re.compile(r"[\w.-]+:\d+")
_OVERRIDES_ENDPOINT = re.compile(r"AWS_ENDPOINT_URL_|AWS_IGNORE_CONFIGURED_ENDPOINT_URLS$")
_PROFILE_FILES = ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE")


@dataclass(frozen=True)
class Variables:
    """What quorate dev has reported."""

    values: dict[str, str]
    removed: list[str]

    def apply(self) -> None:
        """Changes the environment of this process."""
        for name in self.removed:
            os.environ.pop(name, None)
        os.environ.update(self.values)

    def diverted(self) -> list[str]:
        """Returns the variables that now lead somewhere else. A project may add to a URL, such as a database."""
        overrides = {name: self.values["AWS_ENDPOINT_URL"] for name in os.environ if _OVERRIDES_ENDPOINT.match(name)}
        return [
            name
            for name, value in (overrides | self.values).items()
            if (address := _ADDRESS.search(value)) and address[0] not in os.environ.get(name, "")
        ]

    def restore(self) -> None:
        """Makes the diverted variables lead to the cluster again."""
        for name in self.diverted():
            if name in self.values:
                os.environ[name] = self.values[name]
            else:
                del os.environ[name]

    def complete(self) -> None:
        """Sets the missing variables again, and removes a profile that no file defines. SDKs would fail on it."""
        for name, value in self.values.items():
            os.environ.setdefault(name, value)
        if all(os.environ[name] == self.values[name] for name in _PROFILE_FILES):
            for name in ("AWS_PROFILE", "AWS_DEFAULT_PROFILE"):
                os.environ.pop(name, None)
