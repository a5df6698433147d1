import asyncio
import inspect
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import NoReturn, TypeVar

from ._dynamodb import DynamoDbPart
from ._errors import AbortedError, ConditionFailedError, ConflictError, UnavailableError
from ._etcd import EtcdPart
from ._kafka import KafkaPart
from ._part import Draft, Operation, Part, Run
from ._queues import QueuePart
from ._redis import RedisPart
from ._transport import Stopwatch, Transport, back_off
from ._values import Json

T = TypeVar("T")
P = TypeVar("P", bound=Part)


class StaleMessageError(Exception):
    """The message that a consumer wanted to acknowledge has been applied or delivered again."""


class CallbackTypeError(TypeError):
    """The callback returned before it had done its work."""


class Transaction:
    """One run of a transaction's callback. Use it only in the callback's thread.

    A read goes to the cluster at once and becomes a condition of the commit. Writes are sent with the commit.
    """

    def __init__(self, run: Run) -> None:
        self._run = run
        self._drafts: dict[str, Draft] = {}
        self._parts: dict[str, Part] = {}
        self._abort: AbortedError | None = None

    def etcd(self, keyspace: str = "default") -> EtcdPart:
        return self._part(keyspace, EtcdPart)

    def redis(self, keyspace: str = "redis") -> RedisPart:
        return self._part(keyspace, RedisPart)

    def kafka(self, keyspace: str = "kafka") -> KafkaPart:
        return self._part(keyspace, KafkaPart)

    def dynamodb(self, keyspace: str = "dynamodb") -> DynamoDbPart:
        return self._part(keyspace, DynamoDbPart)

    def queues(self, keyspace: str = "amqp") -> QueuePart:
        return self._part(keyspace, QueuePart)

    def abort(self, reason: str) -> NoReturn:
        """Ends the transaction without a change. The caller gets an `AbortedError` with the reason."""
        self._run.check_open()
        self._abort = AbortedError(reason)
        raise self._abort

    def _draft(self, keyspace: str) -> Draft:
        return self._drafts.setdefault(keyspace, Draft(self._run, keyspace))

    def _part(self, keyspace: str, kind: type[P]) -> P:
        self._run.check_open()
        part = self._parts.setdefault(keyspace, kind(self._draft(keyspace)))
        if not isinstance(part, kind):
            raise ValueError(f"The transaction uses the keyspace {keyspace} with another protocol.")
        return part

    def _call(self, callback: Callable[["Transaction"], T], on_late_use: Callable[[], None] | None) -> T:
        tasks = _tasks()
        try:
            result = callback(self)
            self._run.on_late_use = on_late_use  # A callback that has failed may leave work behind.
        finally:
            self._run.is_closed = True
        if _is_unfinished(result) or self._run.open_reads or _tasks() - tasks:
            raise CallbackTypeError(
                "The callback returned before it had done its work. It must be a plain function without async or "
                "yield, start no task, wait for its threads, and return no iterator."
            )
        if self._abort is not None:  # The callback has caught it.
            raise self._abort
        return result

    def _acknowledge(self, keyspace: str, acknowledgement: Json) -> None:
        draft = self._draft(keyspace)
        draft.conditions += [(condition, "consumer") for condition in acknowledgement.get("if", [])]
        draft.operations += [Operation(operation, "consumer") for operation in acknowledgement.get("then", [])]

    def _reads_hold(self) -> bool:
        parts = [
            draft.to_json(reads, [])
            for draft in self._drafts.values()
            if (reads := [condition for condition, origin in draft.conditions if origin == "read"])
        ]
        return not parts or self._run.post({"parts": parts})[0] == 200

    def _commit(self) -> bool:
        """Returns False if a read is outdated."""
        drafts = [draft for draft in self._drafts.values() if draft.conditions or draft.operations]
        if not drafts:
            return True
        request: Json = {
            "parts": [
                draft.to_json([condition for condition, _ in draft.conditions], [one.json for one in draft.operations])
                for draft in drafts
            ]
        }
        if any(draft.operations for draft in drafts):
            request["id"] = str(uuid.uuid4())  # The server also keeps a false condition, so each run has its own id.
        status, answer = self._run.post(request)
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
        if "read" in origins or not self._reads_hold():  # The server does not list every false condition.
            return False
        keyspace = drafts[answer["failed"][0]["part"]].keyspace
        raise ConditionFailedError(f"A required condition is false in the keyspace {keyspace}, so nothing changed.")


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


def run_transaction(
    transport: Transport,
    callback: Callable[[Transaction], T],
    traceparent: str | None,
    acknowledge: tuple[str, Json] | None = None,
    gives_up: Callable[[], bool] = lambda: False,
    on_late_use: Callable[[], None] | None = None,
) -> T:
    """Runs the callback until its reads are current at the commit."""
    conflicts = 0
    watch = Stopwatch()
    while True:
        transaction = Transaction(Run(transport, traceparent))
        try:
            result = transaction._call(callback, on_late_use)
        except (UnavailableError, CallbackTypeError):
            raise
        except Exception:
            # Reads from different moments can show a state that never existed.
            if transaction._reads_hold():
                raise
        else:
            if acknowledge is not None:
                transaction._acknowledge(*acknowledge)
            if transaction._commit():
                return result
        conflicts += 1
        if conflicts > 1:
            if watch.elapsed() >= transport.timeout or gives_up():
                raise ConflictError(f"Other clients changed what the transaction had read in all its {conflicts} runs.")
            back_off(conflicts - 1)
