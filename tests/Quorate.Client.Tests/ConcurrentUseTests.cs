using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>Concurrent tasks in one callback, on a mock Redis keyspace in which every key starts at 10.</summary>
public sealed class ConcurrentUseTests : IDisposable
{
    private const int Seeds = 400;
    private const long Initial = 10;

    private static readonly string[] Keys = ["a", "b", "c"];

    private readonly ScriptedTransport _servers = new();
    private readonly QuorateClient _client;
    private Dictionary<string, long> _stored = NewState();
    private Task _answersWaitFor = Task.CompletedTask;
    private List<TaskCompletionSource>? _held;

    public ConcurrentUseTests()
    {
        _servers.OnCall = async (asked, _) =>
        {
            if (_held is null) { await _answersWaitFor.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); }
            else { await HoldAsync().ConfigureAwait(false); }

            JsonNode part = JsonNode.Parse(((BytesValue)asked.Request).Value.Span)!["parts"]![0]!;
            var results = new JsonArray([.. (part["then"]?.AsArray() ?? []).Select(one => (JsonNode)Execute(one!))]);
            string answer = $$"""{"committed":true,"parts":[{"results":{{results}}}]}""";
            return TransactionRpc.AnswerOf(200, System.Text.Encoding.UTF8.GetBytes(answer));
        };
        _client = _servers.Client();
    }

    private enum Verb
    {
        Read,
        Write,
        Wait,
        Abort,
    }

    public void Dispose()
    {
        _client.Dispose();
        _servers.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Random_tasks_have_the_result_of_a_serial_order_or_commit_nothing(bool usesThreads)
    {
        (int committed, int refused) = (0, 0);
        for (int seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            Step[][] pieces = [.. Enumerable.Range(0, random.Next(2, 4)).Select(_ => RandomPiece(random))];
            _stored = NewState();
            long[] sums = [];

            Exception? failure = await Record.ExceptionAsync(() => _client.TransactAsync(async transaction =>
                sums = await Task.WhenAll(pieces.Select(piece =>
                    usesThreads ? Task.Run(() => RunAsync(transaction, piece)) : RunAsync(transaction, piece)))));

            if (failure is null)
            {
                committed++;
                Assert.DoesNotContain(pieces.SelectMany(static piece => piece), static one => one.Verb == Verb.Abort);
                Assert.True(SerialResults(pieces).Contains(Describe(_stored, sums)), $"Seed {seed} is not serial.");
                continue;
            }

            if (failure is not TransactionAbortedException)
            {
                refused++;
                Assert.IsType<ConcurrentUseException>(failure);
            }

            Assert.Equal(NewState(), _stored);
        }

        Assert.True(committed > Seeds / 10 && refused > 0, $"{committed} committed, and {refused} were refused.");
    }

    [Fact]
    public async Task Tasks_without_a_context_that_read_in_other_methods_are_serial_or_commit_nothing()
    {
        (int committed, int refused) = (0, 0);
        for (int seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            Step[][] pieces = [.. Enumerable.Range(0, random.Next(2, 4)).Select(_ => (Step[])[
                new(Verb.Read, Keys[random.Next(Keys.Length)], 0),
                .. RandomPiece(random).Where(static step => step.Verb is Verb.Read or Verb.Write)])];
            long[] sums = [];

            Exception? failure = await AnswerInRandomOrderAsync(random, async transaction =>
                sums = await Task.WhenAll(pieces.Select(piece => RunWithoutContextAsync(transaction, piece))));

            if (failure is null)
            {
                committed++;
                Assert.True(SerialResults(pieces).Contains(Describe(_stored, sums)), $"Seed {seed} is not serial.");
            }
            else
            {
                refused++;
                Assert.IsType<ConcurrentUseException>(failure);
            }

            Assert.Null(await AnswerInRandomOrderAsync(random, async transaction =>
            {
                foreach (Step[] piece in pieces)
                {
                    await RunWithoutContextAsync(transaction, piece).ConfigureAwait(false);
                }
            }));
        }

        Assert.True(committed > Seeds / 10 && refused > 0, $"{committed} committed, and {refused} were refused.");
    }

    [Theory]
    [InlineData(false, "a", "a")]
    [InlineData(true, "a", "a")]
    [InlineData(false, "a", "b")]
    public async Task Tasks_that_read_in_another_method_and_then_wait_cannot_lose_an_update(
        bool usesThreads, string first, string second)
    {
        var hasRead = new[] { new TaskCompletionSource(), new TaskCompletionSource() };
        var started = new TaskCompletionSource();
        _answersWaitFor = started.Task;

        await Assert.ThrowsAsync<ConcurrentUseException>(() => _client.TransactAsync(async transaction =>
        {
            Task[] both = [Start(0, first, second), Start(1, second, first)];
            started.SetResult();
            await Task.WhenAll(both);

            Task Start(int piece, string from, string to) =>
                usesThreads ? Task.Run(() => MoveAsync(piece, from, to)) : MoveAsync(piece, from, to);

            async Task MoveAsync(int piece, string from, string to)
            {
                long value = await ReadAsync(transaction, from);
                hasRead[piece].SetResult();

                // The other task must not wake this one itself, because that would order the two.
                await Task.Run(async () =>
                {
                    await hasRead[1 - piece].Task;
                    await Task.Yield();
                });
                transaction.Redis("r").Set(to, value + 1);
            }
        }));

        Assert.Equal(NewState(), _stored);
    }

    [Fact]
    public async Task A_read_that_another_task_overtakes_fails_the_transaction_even_if_that_is_caught()
    {
        var written = new TaskCompletionSource();
        _answersWaitFor = written.Task;
        Exception? caught = null;

        await Assert.ThrowsAsync<ConcurrentUseException>(() => _client.TransactAsync(async transaction =>
        {
            Task<long> read = ReadAsync(transaction, "a");
            transaction.Redis("r").Set("a", 1);
            written.SetResult();
            caught = await Record.ExceptionAsync(() => read);
        }));

        Assert.IsType<ConcurrentUseException>(caught);
        Assert.Equal(NewState(), _stored);
    }

    [Fact]
    public async Task A_read_that_the_same_method_starts_before_a_write_returns_the_earlier_value()
    {
        var written = new TaskCompletionSource();
        _answersWaitFor = written.Task;

        await _client.TransactAsync(async transaction =>
        {
            Task<long?> earlier = transaction.Redis("r").GetInt64Async("a");
            transaction.Redis("r").Set("a", 1);
            written.SetResult();
            transaction.Redis("r").Set("b", await earlier + 1 ?? 0);
        });

        Assert.Equal((1, 11), (_stored["a"], _stored["b"]));
    }

    [Fact]
    public async Task Methods_that_run_one_after_the_other_are_not_refused()
    {
        for (int seed = 0; seed < Seeds / 4; seed++)
        {
            var random = new Random(seed);
            Step[][] pieces = [.. Enumerable.Range(0, 6)
                .Select(_ => Array.FindAll(RandomPiece(random), static step => step.Verb != Verb.Abort))];
            await _client.TransactAsync(async transaction =>
            {
                await Task.WhenAll(ReadAsync(transaction, "a"), ReadAsync(transaction, "a"));
                foreach (Step[] piece in pieces)
                {
                    await new SlowMethod(start => RunAsync(transaction, piece, start));
                    if (random.Next(3) == 0) { await transaction.Redis("r").GetAsync(Keys[random.Next(3)]); }
                    if (random.Next(3) == 0) { transaction.Redis("r").Set(Keys[random.Next(3)], 1); }
                }
            });
        }
    }

    [Fact]
    public async Task Tasks_can_change_their_own_keys_and_add_to_a_common_one()
    {
        await _client.TransactAsync(transaction => Parallel.ForEachAsync(Keys[..2], async (key, _) =>
        {
            transaction.Redis("r").Increment("c");
            transaction.Redis("r").Set(key, await ReadAsync(transaction, key) + 1);
            transaction.Redis("r").Increment("c");
        }));

        Assert.Equal([11, 11, 14], Keys.Select(key => _stored[key]));
    }

    private static Dictionary<string, long> NewState() => Keys.ToDictionary(static key => key, static _ => Initial);

    private static Step[] RandomPiece(Random random) => [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => new Step(
        random.Next(60) switch { 0 => Verb.Abort, < 24 => Verb.Read, < 46 => Verb.Write, _ => Verb.Wait },
        Keys[random.Next(Keys.Length)], random.Next(1000)))];

    private static async Task<long> ReadAsync(QuorateTransaction transaction, string key) =>
        (await transaction.Redis("r").GetInt64Async(key))!.Value;

    // Each write and the result depend on all that the piece has read.
    private static async Task<long> RunAsync(QuorateTransaction transaction, Step[] piece, Task? start = null)
    {
        await (start ?? Task.CompletedTask);
        long sum = 0;
        foreach ((Verb verb, string key, int amount) in piece)
        {
            switch (verb)
            {
                case Verb.Read: sum = (3 * sum) + (await transaction.Redis("r").GetInt64Async(key))!.Value; break;
                case Verb.Write: transaction.Redis("r").Set(key, sum + amount); break;
                case Verb.Wait: await Task.Yield(); break;
                default: transaction.Abort("no"); break;
            }
        }

        return sum;
    }

    private static async Task<long> RunWithoutContextAsync(QuorateTransaction transaction, Step[] piece)
    {
        long sum = 0;
        foreach ((Verb verb, string key, int amount) in piece)
        {
            if (verb == Verb.Read) { sum = (3 * sum) + await LoadAsync(key).ConfigureAwait(false); }
            else { transaction.Redis("r").Set(key, sum + amount); }
        }

        return sum;

        async Task<long> LoadAsync(string key) =>
            (await transaction.Redis("r").GetInt64Async(key).ConfigureAwait(false))!.Value;
    }

    private static IEnumerable<string> SerialResults(Step[][] pieces) => Orders([.. Enumerable.Range(0, pieces.Length)])
        .Select(order =>
        {
            (Dictionary<string, long> state, long[] sums) = (NewState(), new long[pieces.Length]);
            foreach (int piece in order)
            {
                foreach ((Verb verb, string key, int amount) in pieces[piece])
                {
                    if (verb == Verb.Read) { sums[piece] = (3 * sums[piece]) + state[key]; }
                    if (verb == Verb.Write) { state[key] = sums[piece] + amount; }
                }
            }

            return Describe(state, sums);
        });

    private static IEnumerable<int[]> Orders(int[] all) => all.Length == 0 ? [[]]
        : all.SelectMany(first => Orders([.. all.Except([first])]).Select(rest => (int[])[first, .. rest]));

    private static string Describe(Dictionary<string, long> state, long[] sums) =>
        string.Join(' ', Keys.Select(key => state[key]).Concat(sums));

    // One thread hands out all answers, so the seed decides how the tasks interleave.
    private Task<Exception?> AnswerInRandomOrderAsync(Random random, Func<QuorateTransaction, Task> body) =>
        Task.Run(async () =>
        {
            (_stored, _held) = (NewState(), []);
            Task running = _client.TransactAsync(body);
            while (!running.IsCompleted)
            {
                TaskCompletionSource? next;
                lock (_held)
                {
                    next = _held.ElementAtOrDefault(random.Next(_held.Count));
                    _held.Remove(next!);
                }

                if (next is null) { await Task.Yield(); }
                else { next.SetResult(); }
            }

            return await Record.ExceptionAsync(() => running);
        });

    private Task HoldAsync()
    {
        var answer = new TaskCompletionSource();
        lock (_held!) { _held.Add(answer); }
        return answer.Task;
    }

    private long Execute(JsonNode command)
    {
        (string name, string key) = ((string)command[0]!, (string)command[1]!);
        return name == "GET" ? _stored[key] : _stored[key] =
            long.Parse((string)command[2]!, CultureInfo.InvariantCulture) + (name == "SET" ? 0 : _stored[key]);
    }

    /// <summary>A method that runs only once it is awaited, so that it cannot win a race against its caller.</summary>
    private sealed class SlowMethod(Func<Task, Task> method) : INotifyCompletion
    {
        private Task? _running;

        public bool IsCompleted => _running is { IsCompleted: true };

        public SlowMethod GetAwaiter() => this;

        public void GetResult() => _running!.GetAwaiter().GetResult();

        public void OnCompleted(Action continuation)
        {
            var awaited = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _running = method(awaited.Task);
            _running.GetAwaiter().OnCompleted(continuation);
            awaited.SetResult();
        }
    }

    private sealed record Step(Verb Verb, string Key, int Amount);
}
