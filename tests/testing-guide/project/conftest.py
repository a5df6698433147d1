"""Reads the variables when it is imported, as an application does that creates its clients in a module."""

import os
import socket
from collections.abc import Callable
from urllib.parse import urlsplit

import pytest

REDIS = urlsplit(os.environ["REDIS_URL"])
assert os.environ["AWS_ACCESS_KEY_ID"] == "test"
assert "AWS_PROFILE" not in os.environ
assert "AWS_ENDPOINT_URL_S3" not in os.environ


@pytest.fixture(scope="session")
def sell() -> Callable[[], int]:
    def decrement() -> int:
        with open("used", "a") as used:
            print(os.getpid(), REDIS.port, file=used)
        with socket.create_connection((REDIS.hostname, REDIS.port or 0)) as connection:
            connection.sendall(b"DECR stock\r\n")
            return int(connection.makefile().readline()[1:])

    return decrement
