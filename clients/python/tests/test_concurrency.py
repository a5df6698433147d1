"""Threads and tasks inside one callback, nested transactions and forks."""

import asyncio
import contextlib
import contextvars
import itertools
import os
import queue
import random
import signal
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any
from unittest import TestCase, mock

from support import COMMITTED, Mock, connect, run_async

import quorate

KEYS = "abc"
Step = tuple[str, str]
Outcome = tuple[dict[str, str], list[list[str]]]
"""The stored values, and what each piece has read."""


def random_pieces(rng: random.Random, actions: list[str]) -> list[list[Step]]:
    return [
        [(rng.choice(actions), rng.choice(KEYS)) for _ in range(rng.randint(1, 4))] for _ in range(rng.randint(2, 4))
    ]


def serial_outcomes(pieces: list[list[Step]]) -> list[Outcome]:
    outcomes = []
    for order in itertools.permutations(range(len(pieces))):
        state: dict[str, str] = {}
        seen: list[list[str]] = [[] for _ in pieces]
        for number in order:
            for position, (action, key) in enumerate(pieces[number]):
                if action in ("read", "gather", "helper"):
                    seen[number].append(state.get(key, "old"))
                elif action == "write":
                    state[key] = f"{number}.{position}"
        outcomes.append((state, seen))
    return outcomes


async def read_in_helper(tx: quorate.AsyncTransaction, key: str) -> str | None:
    async def read() -> str | None:
        return await tx.etcd().get(key)

    return await asyncio.create_task(read())


class AgainstModel(TestCase):
    """The server is replaced in memory, so that a seed decides the whole interleaving."""

    def setUp(self) -> None:
        self.state: dict[str, str] = {}
        self.rng = random.Random(0)

        async def post(transport: Any, path: str, request: Any, **options: Any) -> Any:
            for _ in range(self.rng.randrange(4)):
                await transport.io.sleep(0)
            operations = request["parts"][0]["then"]
            self.state |= {one[1]: one[2] for one in operations if one[0] == "put"}
            return 200, {"parts": [{"results": [{"value": "old", "modRevision": 1} for _ in operations]}]}

        patch = mock.patch("quorate._transport.Transport.post", post)
        patch.start()
        self.addCleanup(patch.stop)

    def judge(self, seed: int, pieces: list[list[Step]], seen: list[list[str]] | Exception) -> bool:
        """Returns True if the transaction has committed."""
        aborts = any(action == "abort" for piece in pieces for action, _ in piece)
        state, self.state = self.state, {}
        if isinstance(seen, Exception):
            self.assertIsInstance(seen, (quorate.ConcurrentUseError, *[quorate.AbortedError] * aborts), seed)
            self.assertEqual({}, state, seed)
            return False
        self.assertFalse(aborts, seed)
        self.assertIn((state, seen), serial_outcomes(pieces), seed)
        return True

    async def run_tasks(self, client: quorate.AsyncClient, pieces: list[list[Step]], joins_in: bool) -> Any:
        async def run(tx: quorate.AsyncTransaction, number: int) -> list[str]:
            seen = []
            for position, (action, key) in enumerate(pieces[number]):
                if action == "read" or (action == "helper" and joins_in and number == 0):
                    seen.append(str(await tx.etcd().get(key)))
                elif action == "helper":
                    seen.append(str(await read_in_helper(tx, key)))
                elif action == "gather":
                    seen += map(str, await asyncio.gather(tx.etcd().get(key)))
                elif action == "write":
                    tx.etcd().put(key, f"{number}.{position}")
                elif action == "abort":
                    tx.abort("no")
                else:
                    for _ in range(self.rng.randrange(6)):
                        await asyncio.sleep(0)
            return seen

        async def callback(tx: quorate.AsyncTransaction) -> list[list[str]]:
            others = asyncio.gather(*(run(tx, n) for n in range(joins_in, len(pieces))), return_exceptions=joins_in)
            own = [await run(tx, 0)] if joins_in else []
            return own + await others  # type: ignore[operator]

        try:
            return await client.transaction(callback)
        except quorate.QuorateError as error:
            return error

    def test_tasks_act_in_a_serial_order_or_commit_nothing(self) -> None:
        async def work(client: quorate.AsyncClient) -> list[bool]:
            commits = []
            for seed in range(500):
                self.rng.seed(seed)
                pieces = random_pieces(self.rng, [*["read", "gather", "helper", "write", "write", "wait"] * 8, "abort"])
                commits.append(self.judge(seed, pieces, await self.run_tasks(client, pieces, seed % 2 == 0)))
            return commits

        with self.assertNoLogs("asyncio"):
            self.assertEqual({True, False}, set(run_async(work, "127.0.0.1")))

    def test_tasks_that_read_before_they_write_and_wait_only_for_reads_commit(self) -> None:
        async def work(client: quorate.AsyncClient) -> None:
            for seed in range(100):
                self.rng.seed(seed)
                how = self.rng.choice(["read", "gather", "helper"])
                pieces = random_pieces(self.rng, [how, "write"])
                pieces = [[(how, key) for _, key in piece] + piece for piece in pieces]
                self.assertTrue(self.judge(seed, pieces, await self.run_tasks(client, pieces, False)), seed)

        run_async(work, "127.0.0.1")

    def test_threads_act_in_a_serial_order_or_commit_nothing(self) -> None:
        client = connect(self, "127.0.0.1")
        helpers = ThreadPoolExecutor(2)
        self.addCleanup(helpers.shutdown)

        def callback(tx: quorate.Transaction) -> list[list[str]]:
            def perform(number: int) -> None:
                position, (action, key) = next(steps[number])
                with contextlib.suppress(quorate.ConcurrentUseError):
                    if action == "write":
                        tx.etcd().put(key, f"{number}.{position}")
                    elif action == "helper" and number > 0:
                        seen[number].append(str(helpers.submit(tx.etcd().get, key).result()))
                    else:
                        seen[number].append(str(tx.etcd().get(key)))

            def follow_turns(number: int) -> None:
                for _ in pieces[number]:
                    due[number].get(timeout=60)
                    perform(number)
                    done.put(None)

            seen: list[list[str]] = [[] for _ in pieces]
            steps = [enumerate(piece) for piece in pieces]
            done, *due = (queue.Queue[None]() for _ in range(len(pieces) + 1))
            turns = [number for number, piece in enumerate(pieces) for _ in piece]
            with ThreadPoolExecutor(4) as pool:
                pool.map(follow_turns, range(1, len(pieces)))
                for number in self.rng.sample(turns, len(turns)):
                    if number == 0:
                        perform(0)
                    else:
                        due[number].put(None)
                        done.get(timeout=60)
            return seen

        commits = set()
        for seed in range(200):
            self.rng.seed(seed)
            pieces = random_pieces(self.rng, ["read", "helper", "write", "write"])
            try:
                commits.add(self.judge(seed, pieces, client.transaction(callback)))
            except quorate.QuorateError as error:
                commits.add(self.judge(seed, pieces, error))
        self.assertEqual({True, False}, commits)

    def test_a_lost_update_is_noticed_if_other_tasks_do_the_reads(self) -> None:
        async def callback(tx: quorate.AsyncTransaction) -> None:
            async def read() -> str | None:
                return await tx.etcd().get("a")

            async def change(reading: asyncio.Task[str | None]) -> None:
                await asyncio.wait(readings)
                tx.etcd().put("a", f"{reading.result()}+")

            readings = [asyncio.create_task(read()) for _ in range(2)]
            await asyncio.gather(*map(change, readings))

        self.assertRaises(quorate.ConcurrentUseError, run_async, lambda one: one.transaction(callback), "127.0.0.1")

    def test_a_write_skew_is_noticed_between_the_callback_and_a_task(self) -> None:
        async def callback(tx: quorate.AsyncTransaction) -> None:
            async def change_b() -> None:
                await has_read.wait()
                tx.etcd().put("b", f"{await tx.etcd().get('a')}+")

            has_read, task = asyncio.Event(), asyncio.create_task(change_b())
            b = await read_in_helper(tx, "b")
            has_read.set()
            await task
            tx.etcd().put("a", f"{b}+")

        self.assertRaises(quorate.ConcurrentUseError, run_async, lambda one: one.transaction(callback), "127.0.0.1")

    def test_pieces_that_run_one_after_the_other_are_never_refused(self) -> None:
        def perform(tx: quorate.Transaction, piece: list[Step]) -> None:
            for action, key in piece:
                tx.etcd().get(key) if action == "read" else tx.etcd().put(key, "new")

        def callback(tx: quorate.Transaction) -> None:
            for piece in random_pieces(self.rng, ["read", "write"]):
                pool.submit(perform, tx, piece).result() if self.rng.randrange(3) else perform(tx, piece)

        client = connect(self, "127.0.0.1")
        with ThreadPoolExecutor(2) as pool:
            for _ in range(200):
                client.transaction(callback)

    def test_the_task_factory_of_the_program_stays_in_use(self) -> None:
        factory = mock.Mock(side_effect=lambda loop, work, **options: asyncio.Task(work, loop=loop, **options))

        async def work(client: quorate.AsyncClient) -> None:
            asyncio.get_running_loop().set_task_factory(factory)
            await asyncio.gather(*(client.transaction(lambda tx: read_in_helper(tx, "a")) for _ in range(2)))
            self.assertEqual((factory, 4), (asyncio.get_running_loop().get_task_factory(), factory.call_count))

        run_async(work, "127.0.0.1")

    def test_a_callback_can_write_before_and_after_its_pieces(self) -> None:
        def with_threads(tx: quorate.Transaction) -> None:
            tx.etcd().put("a", "1")
            with ThreadPoolExecutor(2) as pool:
                tx.etcd().put("a", "".join(map(str, pool.map(tx.etcd().get, "ab"))))

        async def with_tasks(tx: quorate.AsyncTransaction) -> None:
            async def append() -> None:
                tx.etcd().put("b", f"{await tx.etcd().get('b')}+")

            tx.etcd().put("b", "1")
            await asyncio.gather(append(), append())
            tx.etcd().put("b", f"{await tx.etcd().get('b')}!")

        connect(self, "127.0.0.1").transaction(with_threads)
        run_async(lambda client: client.transaction(with_tasks), "127.0.0.1")
        self.assertEqual({"a": "1old", "b": "1++!"}, self.state)

    def test_forgotten_jobs_of_a_pool_commit_nothing_and_are_logged(self) -> None:
        ended = threading.Event()

        def callback(tx: quorate.Transaction) -> None:
            pool.submit(tx.etcd().put, "a", "1").result()
            pool.submit(ended.wait, 60)
            pool.submit(tx.etcd().put, "b", "1")

        with self.assertLogs("quorate", "ERROR"), ThreadPoolExecutor(1) as pool:
            self.assertRaisesRegex(TypeError, "wait for its threads", connect(self, "127.0.0.1").transaction, callback)
            ended.set()
        self.assertEqual({}, self.state)

    def test_a_forgotten_await_commits_nothing(self) -> None:
        tasks = []

        async def write_and_wait(tx: quorate.AsyncTransaction) -> None:
            with contextlib.suppress(quorate.QuorateError):
                tx.etcd().put("a", "1")
                await asyncio.Event().wait()

        async def forget_read(tx: quorate.AsyncTransaction) -> None:
            tx.etcd().put("a", "1")
            tx.etcd().get("b").close()

        async def forget_task(tx: quorate.AsyncTransaction) -> None:
            tx.etcd().put("b", "1")
            tasks.append(asyncio.create_task(write_and_wait(tx)))

        async def forget_running_task(tx: quorate.AsyncTransaction) -> None:
            await forget_task(tx)
            await asyncio.sleep(0)

        async def work(client: quorate.AsyncClient) -> None:
            for callback in (forget_read, forget_task, forget_running_task):
                with self.assertRaisesRegex(TypeError, "must await each read"):
                    await client.transaction(callback)

        run_async(work, "127.0.0.1")
        self.assertEqual({}, self.state)


class Nesting(TestCase):
    def test_a_nested_call_sends_nothing(self) -> None:
        member = Mock(self, [COMMITTED])
        outer, inner = connect(self, member.url), connect(self, member.url)

        async def work(client: quorate.AsyncClient) -> None:
            await client.transaction(lambda _: asyncio.to_thread(inner.transaction, lambda tx: tx.etcd().get("k")))

        with self.assertRaises(quorate.NestedTransactionError):
            outer.transaction(lambda _: inner.consume_queue("q", lambda *_: None))
        self.assertRaises(quorate.NestedTransactionError, run_async, work, member.url)
        self.assertEqual([], member.requests)

    def test_a_nested_call_in_a_thread_or_a_pool_fails_the_callback(self) -> None:
        member = Mock(self, [COMMITTED])
        client = connect(self, member.url)
        nested = partial(client.transaction, lambda tx: tx.etcd().put("k", "v"))

        def in_thread(_: quorate.Transaction) -> None:
            thread = threading.Thread(target=nested)
            thread.start()
            thread.join()

        async def in_executor(_: quorate.AsyncTransaction) -> None:
            await asyncio.get_running_loop().run_in_executor(None, nested)

        with ThreadPoolExecutor(1) as pool, mock.patch("threading.excepthook"):
            for callback in (in_thread, lambda _: pool.submit(nested).exception()):
                self.assertRaises(quorate.NestedTransactionError, client.transaction, callback)
        self.assertRaises(
            quorate.NestedTransactionError, run_async, lambda one: one.transaction(in_executor), member.url
        )
        self.assertEqual([], member.requests)

    def test_the_job_of_another_thread_in_the_same_pool_is_not_nested(self) -> None:
        client = connect(self, Mock(self, [COMMITTED]).url)

        def callback(_: quorate.Transaction) -> object:
            pool.submit(int).result()  # The pool starts its thread.
            return contextvars.Context().run(pool.submit, client.transaction, lambda _: 7).result()

        with ThreadPoolExecutor(1) as pool:
            self.assertEqual(7, client.transaction(callback))

    def test_work_that_runs_after_the_callback_is_not_nested(self) -> None:
        async def work(client: quorate.AsyncClient) -> None:
            tasks = []
            await client.transaction(lambda _: tasks.append(asyncio.create_task(client.transaction(lambda _: 7))))
            self.assertEqual(7, await tasks[0])

        run_async(work, Mock(self, [COMMITTED]).url)


class Forks(TestCase):
    def test_a_child_has_its_own_connection_and_cannot_use_the_transaction_of_its_parent(self) -> None:
        member = Mock(self, [COMMITTED])
        client = connect(self, member.url)

        def write(tx: quorate.Transaction) -> None:
            tx.etcd().put("k", "v")

        def fork(tx: quorate.Transaction) -> int:
            write(tx)
            if (child := os.fork()) == 0:
                try:
                    signal.alarm(120)
                    self.assertRaisesRegex(quorate.QuorateError, "forked", write, tx)
                    client.transaction(write)
                    client.close()
                    os._exit(0)
                finally:
                    os._exit(1)
            return os.waitpid(child, 0)[1]

        client.transaction(write)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # Python warns of a fork beside threads.
            self.assertEqual(0, client.transaction(fork))
        before, child, after = (request.client_port for request in member.requests)
        self.assertEqual(before, after)
        self.assertNotEqual(before, child)
