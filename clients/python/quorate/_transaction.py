import asyncio
import contextlib
import inspect
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any, NoReturn, TypeVar

from ._dynamodb import AsyncDynamoDbPart, DynamoDbPart
from ._errors import (
    AbortedError,
    CallbackTypeError,
    ConcurrentUseError,
    ConditionFailedError,
    ConflictError,
    NestedTransactionError,
    StaleMessageError,
    UnavailableError,
)
from ._etcd import AsyncEtcdPart, EtcdPart
from ._kafka import AsyncKafkaPart, KafkaPart
from ._lineage import follow_tasks
from ._outcomes import Commits
from ._part import Draft, Operation, Part
from ._queues import QueuePart
from ._redis import AsyncRedisPart, RedisPart
from ._run import Run
from ._transport import Stopwatch, Transport, back_off, log
from ._values import Json

P = TypeVar("P", bound=Part)


class BaseTransaction:
    """What `Transaction` and `AsyncTransaction` have in common."""

    _HOW_TO_FINISH: str

    def __init__(self, run: Run) -> None:
        self._run = run
        self._drafts: dict[str, Draft] = {}
        self._parts: dict[str, Part] = {}
        self._abort: AbortedError | None = None

    def queues(self, keyspace: str = "amqp") -> QueuePart:
        return self._part(keyspace, QueuePart)

    def abort(self, reason: str) -> NoReturn:
        """Ends the transaction without a change. The caller gets an `AbortedError` with the reason."""
        with self._run.use():
            self._abort = AbortedError(reason)
            raise self._abort

    def _draft(self, keyspace: str) -> Draft:
        return self._drafts.setdefault(keyspace, Draft(self._run, keyspace))

    def _part(self, keyspace: str, kind: type[P]) -> P:
        with self._run.use():
            part = self._parts.setdefault(keyspace, kind(self._draft(keyspace)))
        if not isinstance(part, kind):
            raise ValueError(f"The transaction uses the keyspace {keyspace} with another protocol.")
        return part

    async def _invoke(self, callback: Callable[[Any], Any]) -> Any:
        """Runs the callback in the scope of the run, and returns its result."""
        raise NotImplementedError

    async def _call(self, callback: Callable[[Any], Any], on_late_use: Callable[[], None] | None) -> Any:
        try:
            result = await self._invoke(callback)
        except Exception as error:
            if self._run.misuse not in (None, error):
                raise self._run.misuse from None
            if self._abort is not None and getattr(error, "exceptions", None) == (self._abort,):
                raise self._abort from None  # A task group has wrapped it.
            raise
        finally:
            for draft in self._drafts.values():
                for operation in draft.operations:
                    operation.is_collecting = False
        self._run.on_late_use = on_late_use or _report_late_use  # A callback that has failed may leave work behind.
        if self._run.misuse is not None:  # The callback has caught it.
            raise self._run.misuse
        if _is_unfinished(result) or self._run.has_unfinished_work:
            raise CallbackTypeError(f"The callback returned before it had done its work. {self._HOW_TO_FINISH}")
        if self._abort is not None:  # The callback has caught it.
            raise self._abort
        return result

    def _acknowledge(self, keyspace: str, acknowledgement: Json) -> None:
        draft = self._draft(keyspace)
        draft.conditions += [(condition, "consumer") for condition in acknowledgement.get("if", [])]
        draft.operations += [Operation(operation, "consumer") for operation in acknowledgement.get("then", [])]

    async def _reads_hold(self) -> bool:
        parts = [
            draft.to_json(reads, [])
            for draft in self._drafts.values()
            if (reads := [condition for condition, origin in draft.conditions if origin == "read"])
        ]
        return not parts or (await self._run.post({"parts": parts}))[0] == 200

    async def _commit(self, commits: Commits) -> bool:
        """Returns False if a read is outdated."""
        drafts = [draft for draft in self._drafts.values() if draft.conditions or draft.operations]
        if not drafts:
            return True
        parts = [
            draft.to_json([condition for condition, _ in draft.conditions], [one.json for one in draft.operations])
            for draft in drafts
        ]
        writes = any(draft.operations for draft in drafts)
        status, answer = await (commits.send(self._run, parts) if writes else self._run.post({"parts": parts}))
        if status == 200:
            for draft, part in zip(drafts, answer.get("parts", []), strict=False):
                for operation, result in zip(draft.operations, part["results"], strict=False):
                    operation.has_result, operation.result = True, result
            return True

        origins = {
            drafts[failed["part"]].conditions[failed["condition"]][1]
            if "condition" in failed
            else drafts[failed["part"]].operations[failed["operation"]].origin
            for failed in answer["failed"]
        }
        if "consumer" in origins:
            raise StaleMessageError
        if "read" in origins or not await self._reads_hold():  # The server does not list every false condition.
            return False
        keyspace = drafts[answer["failed"][0]["part"]].keyspace
        raise ConditionFailedError(f"A required condition is false in the keyspace {keyspace}, so nothing changed.")


class Transaction(BaseTransaction):
    """One run of a transaction's callback.

    A read goes to the cluster at once and becomes a condition of the commit. Writes are sent with the commit.
    """

    _HOW_TO_FINISH = (
        "It must be a plain function without async or yield, start no task, wait for its threads, and return no "
        "iterator. For an async function, use AsyncClient."
    )

    def etcd(self, keyspace: str = "default") -> EtcdPart:
        return self._part(keyspace, EtcdPart)

    def redis(self, keyspace: str = "redis") -> RedisPart:
        return self._part(keyspace, RedisPart)

    def kafka(self, keyspace: str = "kafka") -> KafkaPart:
        return self._part(keyspace, KafkaPart)

    def dynamodb(self, keyspace: str = "dynamodb") -> DynamoDbPart:
        return self._part(keyspace, DynamoDbPart)

    async def _invoke(self, callback: Callable[[Any], Any]) -> Any:
        tasks = _tasks()
        with self._run.scope():
            result = callback(self)
        if _tasks() - tasks:
            self._run.has_unfinished_work = True
        return result


class AsyncTransaction(BaseTransaction):
    """A `Transaction` whose reads are awaited. Writes do not wait, so they take no `await`."""

    _HOW_TO_FINISH = "It must await each read and each task that uses the transaction, and return no iterator."

    def etcd(self, keyspace: str = "default") -> AsyncEtcdPart:
        return self._part(keyspace, AsyncEtcdPart)

    def redis(self, keyspace: str = "redis") -> AsyncRedisPart:
        return self._part(keyspace, AsyncRedisPart)

    def kafka(self, keyspace: str = "kafka") -> AsyncKafkaPart:
        return self._part(keyspace, AsyncKafkaPart)

    def dynamodb(self, keyspace: str = "dynamodb") -> AsyncDynamoDbPart:
        return self._part(keyspace, AsyncDynamoDbPart)

    async def _invoke(self, callback: Callable[[Any], Any]) -> Any:
        with self._run.scope(), follow_tasks():
            result = callback(self)
            if inspect.isawaitable(result):
                result = await result
        await asyncio.sleep(0)  # A forgotten task starts now, and is noticed if it uses the transaction.
        return result


def _report_late_use() -> None:
    """A pool keeps the exception of a job to itself."""
    log.error("A thread or a task used a transaction after its callback had returned. Its writes were not committed.")


def _tasks() -> set[object]:
    """Returns the tasks of this thread's event loop, which cannot run while a callback blocks it."""
    try:
        return set(asyncio.all_tasks())
    except RuntimeError:
        return set()


def _is_unfinished(result: object) -> bool:
    values = result.values() if isinstance(result, dict) else result if isinstance(result, list | tuple | set) else []
    return any(
        not one.done()
        if isinstance(one, Future)
        else inspect.isawaitable(one) or inspect.isasyncgen(one) or isinstance(one, Iterator)
        for one in (result, *values)
    )


async def run_transaction(
    transport: Transport,
    kind: type[BaseTransaction],
    callback: Callable[[Any], Any],
    traceparent: str | None,
    commits: Commits,
    acknowledge: tuple[str, Json] | None = None,
    gives_up: Callable[[], bool] = lambda: False,
    on_late_use: Callable[[], None] | None = None,
    around_run: Callable[[], contextlib.AbstractContextManager[None]] = contextlib.nullcontext,
) -> Any:
    """Runs the callback until its reads are current at the commit."""
    conflicts = 0
    watch = Stopwatch()
    while True:
        transaction = kind(Run(transport, traceparent))
        try:
            with around_run():
                result = await transaction._call(callback, on_late_use)
        except (UnavailableError, CallbackTypeError, ConcurrentUseError, NestedTransactionError):
            raise
        except Exception:
            # Reads from different moments can show a state that never existed.
            if await transaction._reads_hold():
                raise
        else:
            if acknowledge is not None:
                transaction._acknowledge(*acknowledge)
            if await transaction._commit(commits):
                return result
        conflicts += 1
        if conflicts > 1:
            if watch.elapsed() >= transport.timeout or gives_up():
                raise ConflictError(f"Other clients changed what the transaction had read in all its {conflicts} runs.")
            await back_off(transport.io, conflicts - 1)
