"""The options of the pytest plugin. Without them, it does nothing."""

from importlib import metadata
from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("quorate")
    group.addoption("--quorate", action="store_true", help="Start a Quorate cluster, and reset it before each test.")
    group.addoption("--quorate-seed", metavar="PATH", help="Like --quorate, and apply this seed file.")


# This hook runs before any conftest.py is imported, also in each worker of xdist.
@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    options = early_config.known_args_namespace
    if not options.quorate and options.quorate_seed is None:
        return

    from ._cluster import Cluster, ClusterError
    from ._resets import Resets

    _check_botocore()
    try:
        cluster = Cluster(None if options.quorate_seed is None else _seed_path(early_config, options.quorate_seed))
    except ClusterError as error:
        raise pytest.UsageError(str(error)) from None
    early_config.add_cleanup(cluster.stop)
    cluster.variables.apply()
    early_config.pluginmanager.register(Resets(cluster), "quorate-resets")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "quorate_share_data: Quorate is not reset between the tests of this module or class."
    )


def _seed_path(config: pytest.Config, seed: str) -> Path:
    """A path that the user has typed starts at the current directory, and one in addopts at its file."""
    typed = any(str(argument).startswith("--quorate-seed") for argument in config.invocation_params.args)
    return (config.invocation_params.dir if typed or not config.inipath else config.inipath.parent) / seed


def _check_botocore() -> None:
    try:
        version = metadata.version("botocore")
    except metadata.PackageNotFoundError:
        return
    if [int(part) for part in version.split(".")[:2]] < [1, 31]:
        raise pytest.UsageError(
            f"botocore {version} ignores AWS_ENDPOINT_URL, so the tests would reach AWS instead of Quorate. "
            "Upgrade boto3 to 1.28 or later."
        )
