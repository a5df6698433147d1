"""Follows a callback into the tasks, threads and pool jobs that it starts.

Python passes no context to a thread or a pool, and does not record which task has started another. So this module wraps
`Thread.start` and `ThreadPoolExecutor.submit`, and sets a task factory while a callback runs. Outside a callback, all
three only pass the call on.
"""

import asyncio
import contextlib
import functools
import itertools
import math
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import ContextVar
from dataclasses import dataclass, replace
from typing import Any, Protocol

from ._errors import QuorateError

stamps = itertools.count(1)
"""Puts the calls, the starts and the ends of all pieces into one order."""


class Scope(Protocol):
    """One run of a callback."""

    misuse: QuorateError | None
    jobs: list["Job"]

    @property
    def is_open(self) -> bool: ...


class Piece:
    """A callback, or a task, thread or pool job. `runner` is its task or thread, once that is known."""

    def __init__(self, parent: "Piece | None", runner: object = None, started: int = 0) -> None:
        self.parent, self.runner, self.started = parent, runner, started
        self.path: tuple[Piece, ...] = (*(parent.path if parent else ()), self)
        self.ended = math.inf

    def end(self, *_: object) -> None:
        self.ended = next(stamps)


@dataclass(frozen=True)
class Job:
    piece: Piece
    pool: ThreadPoolExecutor
    future: Future[Any]


@dataclass(frozen=True)
class Position:
    scopes: tuple[Scope, ...]
    piece: Piece
    known: Mapping[Piece, int]
    """The stamp of the last call of this piece, and of each ancestor before it started this branch."""


_position: ContextVar[Position | None] = ContextVar("quorate.position", default=None)


def open_scopes() -> tuple[Scope, ...]:
    position = _position.get()
    return tuple(scope for scope in position.scopes if scope.is_open) if position else ()


def stamp_call() -> tuple[Position, int]:
    position, stamp = _here(), next(stamps)
    _position.set(replace(position, known={**position.known, position.piece: stamp}))
    return position, stamp


@contextlib.contextmanager
def enter(scope: Scope) -> Iterator[Piece]:
    """Surrounds a callback, and returns its piece."""
    outer = open_scopes()
    position = _here() if outer else Position((), Piece(None, _runner()), {})
    with _at(replace(position, scopes=(*outer, scope))):
        yield position.piece


@contextlib.contextmanager
def follow_tasks() -> Iterator[None]:
    loop = asyncio.get_running_loop()
    present = loop.get_task_factory()
    factory = present if isinstance(present, _TaskFactory) else _TaskFactory(present)
    loop.set_task_factory(factory)
    factory.users += 1
    try:
        yield
    finally:
        factory.users -= 1
        if factory.users == 0 and loop.get_task_factory() is factory:
            loop.set_task_factory(factory.previous)


class _TaskFactory:
    def __init__(self, previous: Any) -> None:
        self.previous, self.users = previous, 0

    def __call__(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> Any:
        if not open_scopes():
            return self._create(loop, coroutine, options)
        with _at(branch := _branch()):  # The task copies the present context.
            task = branch.piece.runner = self._create(loop, coroutine, options)
        task.add_done_callback(branch.piece.end)
        return task

    def _create(self, loop: asyncio.AbstractEventLoop, coroutine: Any, options: dict[str, Any]) -> Any:
        if self.previous is None:
            return asyncio.Task(coroutine, loop=loop, **options)
        return self.previous(loop, coroutine, **options)


@contextlib.contextmanager
def _at(position: Position | None) -> Iterator[None]:
    token = _position.set(position)
    try:
        yield
    finally:
        _position.reset(token)


def _runner() -> object:
    try:
        return asyncio.current_task() or threading.current_thread()
    except RuntimeError:
        return threading.current_thread()


def _here() -> Position:
    position, runner = _position.get() or Position((), Piece(None), {}), _runner()
    if position.piece.runner is None:
        position.piece.runner = runner
    elif position.piece.runner is not runner:  # The context is a copy, as in asyncio.to_thread.
        position = replace(position, piece=Piece(position.piece, runner))
    _position.set(position)
    return position


def _branch() -> Position:
    position = _here()
    return replace(position, piece=Piece(position.piece, started=next(stamps)))


def _carry(work: Callable[..., Any], branch: Position) -> Callable[..., Any]:
    """Makes the work run at its position, in whichever thread runs it."""

    def run(*args: Any, **kwargs: Any) -> Any:
        branch.piece.runner = threading.current_thread()
        with _at(branch):
            try:
                return work(*args, **kwargs)
            finally:
                branch.piece.end()

    return run


def _follow_threads() -> None:
    plain_start: Callable[..., None] = threading.Thread.start
    plain_submit: Callable[..., Future[Any]] = ThreadPoolExecutor.submit

    @functools.wraps(plain_start)
    def start(thread: Any) -> None:
        if open_scopes():
            thread.run = _carry(thread.run, _branch())
        plain_start(thread)

    @functools.wraps(plain_submit)
    def submit(pool: ThreadPoolExecutor, work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        if not (scopes := open_scopes()):
            return plain_submit(pool, work, *args, **kwargs)
        branch = _branch()
        with _at(None):  # A thread that the pool adds now will also run the jobs of others.
            future = plain_submit(pool, _carry(work, branch), *args, **kwargs)
        scopes[-1].jobs.append(Job(branch.piece, pool, future))
        return future

    threading.Thread.start = start  # type: ignore[method-assign,assignment]
    ThreadPoolExecutor.submit = submit  # type: ignore[method-assign,assignment]


_follow_threads()
