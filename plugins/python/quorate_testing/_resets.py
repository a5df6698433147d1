"""The hooks that give each test a cluster in the state of its seed."""

import threading
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from ._cluster import Cluster, ClusterError


class Resets:
    """A plugin that is registered only if the project has asked for a cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._running = threading.Lock()
        self._is_first = True
        self._diverted: list[str] = []
        self._sharing: object = None  # The module or class whose tests now share their data.
        self._is_clean = True  # No fixture of a wider scope has run since the last reset.
        self._wider: set[str] = set()  # The project's fixtures of wider scopes that have run.
        self._erased: set[str] = set()  # Those of them that a reset has followed.

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        if self._is_first:
            self._is_first = False
        else:
            self._cluster.variables.restore()  # The previous test may have left them changed.
        self._check_variables()
        self._cluster.variables.complete()
        sharing = _sharing_scope(item)
        if not self._running.locked() and (sharing is None or sharing is not self._sharing):
            self._reset()
        self._sharing = sharing

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any, request: pytest.FixtureRequest) -> Generator[None, Any, None]:
        name, is_in_conftest = fixturedef.argname, "conftest" in fixturedef.func.__module__
        if fixturedef.scope != "function":
            self._is_clean = False
            if fixturedef.baseid or is_in_conftest:  # It is the project's own.
                self._wider.add(name)
                self._erased.discard(name)

        # A test may divert a variable on purpose. An autouse fixture is a setting of the project.
        is_setting = fixturedef.scope == "function" and is_in_conftest and _is_automatic(request.node, name)
        before = self._cluster.variables.diverted() if is_setting else []
        yield
        if is_setting:
            self._diverted += [one for one in self._cluster.variables.diverted() if one not in before]

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_call(self) -> None:
        self._refuse_diverted()

    # It runs after the fixtures of wider scopes, and before the project's other fixtures.
    @pytest.fixture(autouse=True)
    def _quorate_test(self, request: pytest.FixtureRequest) -> Iterator[None]:
        self._check_variables()
        if _sharing_scope(request.node) is not None:
            yield
            return
        if not self._running.acquire(blocking=False):
            pytest.fail(
                "Tests run concurrently in one process, so a reset of Quorate would delete the data of another test. "
                "Use pytest-xdist, or mark their module with quorate_share_data.",
                pytrace=False,
            )
        try:
            # Otherwise only the first test of a scope would find its fixture's data, and results would depend on order.
            if not self._is_clean:
                self._reset()
            yield
        finally:
            self._running.release()

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, None]:
        report = (yield).get_result()
        erased = sorted(self._erased.intersection(getattr(item, "fixturenames", [])))
        if report.failed and erased:
            advice = (
                f"Quorate was reset after these fixtures ran: {', '.join(erased)}. If the test needs their data, "
                "put it into the seed or give them the function scope. A module with the marker quorate_share_data "
                "keeps the data of its own fixtures."
            )
            report.sections.append(("Quorate", advice))

    def _reset(self) -> None:
        try:
            self._cluster.reset()
        except ClusterError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None
        self._is_clean = True
        self._erased |= self._wider

    def _check_variables(self) -> None:
        # Clients may have read the variables already, so no later test runs either.
        self._diverted = self._diverted or self._cluster.variables.diverted()
        self._refuse_diverted()

    def _refuse_diverted(self) -> None:
        if self._diverted:
            pytest.fail(
                f"The project has changed {', '.join(self._diverted)}, so its clients would not reach Quorate. "
                "Remove that setting from conftest.py, the .env file or the fixture that makes it.",
                pytrace=False,
            )


def _is_automatic(item: pytest.Item, fixture: str) -> bool:
    """Pytest has no public name for the fixtures with autouse."""
    info = getattr(item, "_fixtureinfo", None)
    is_used = any(fixture in mark.args for mark in item.iter_markers("usefixtures"))
    return info is not None and fixture in info.initialnames and fixture not in info.argnames and not is_used


def _sharing_scope(item: pytest.Item) -> object:
    """Returns the outermost node with the marker, or None."""
    marked = (node for node in item.listchain() if any(mark.name == "quorate_share_data" for mark in node.own_markers))
    return next(marked, None)
