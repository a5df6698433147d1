using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>Batches from a mock of one partition or one queue, whose messages are their own numbers.</summary>
public sealed class BatchConsumerTests : IDisposable
{
    private readonly ScriptedTransport _servers = new();
    private readonly List<Message> _waiting = [];
    private readonly List<int> _applied = [];
    private readonly List<int> _rejected = [];
    private readonly List<(Exception Error, ConsumedMessage? Message)> _errors = [];
    private int _commits;

    public void Dispose() => _servers.Dispose();

    [Theory]
    [InlineData(true, 1, 11, 0)]
    [InlineData(true, 2, 21, 3)]
    [InlineData(true, 10, 160, 22)]
    [InlineData(false, 1, 22, 3)]
    public async Task A_batch_takes_one_commit_and_shrinks_to_the_limits(
        bool isTopic, int operations, int maxCommits, int maxFailures)
    {
        await ConsumeAsync(isTopic, 1000, (_, transaction) =>
        {
            for (int i = 1; i < operations; i++) { transaction.Redis("r").Increment("other"); }
        });

        Assert.Equal(Enumerable.Range(0, 1000), _applied);
        Assert.InRange(_commits, 10, maxCommits);
        Assert.InRange(_errors.Count, 0, maxFailures);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_message_that_fails_alone_is_blamed_and_the_size_recovers(bool isTopic)
    {
        await ConsumeAsync(isTopic, 1000, static (number, transaction) =>
        {
            if (number is 37 or 38) { transaction.Abort("It is poison."); }
        });

        Assert.Equal([37, 38], _rejected);
        Assert.Equal(Enumerable.Range(0, 1000).Except(_rejected), _applied);
        Assert.Equal(["37", "38"], _errors.Select(static one => one.Message?.Text).OfType<string>().Distinct());
        Assert.InRange(_commits, 10, 30);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Crashes_send_only_their_cause_to_the_dead_letters(bool isTopic)
    {
        int crashes = 0;
        for (int count = 300; crashes < 30; count = 0, crashes++)
        {
            // This exception ends the consumer, and the mock ignores that it leaves.
            Exception? end = await Record.ExceptionAsync(() => ConsumeAsync(isTopic, count, static (number, _) =>
            {
                if (number == 57) { throw new NestedTransactionException(); }
            }));
            if (end is null) { break; }
        }

        Assert.Equal([57], _rejected);
        Assert.Equal(Enumerable.Range(0, 300).Except(_rejected), _applied);
        Assert.InRange(crashes, 10, 13);
    }

    [Theory]
    [InlineData("write")]
    [InlineData("read")]
    [InlineData("nested")]
    [InlineData("result")]
    [InlineData("race")]
    public async Task A_fault_of_the_program_or_the_set_up_ends_the_consumer_and_blames_no_message(string fault)
    {
        using QuorateClient other = _servers.Client();
        Exception? end = await Record.ExceptionAsync(() => ConsumeAsync(isTopic: true, 1, (_, transaction) =>
        {
            if (fault == "write") { transaction.Redis("r").Set("missing", 1); }
            else if (fault == "read") { transaction.Redis("r").GetAsync("missing").Wait(); }
            else if (fault == "result") { Assert.True(transaction.Redis("r").SetAdd("s", "m").Value); }
            else if (fault == "race") { transaction.Fail(new ConcurrentUseException("r", "k")); }
            else { Record.Exception(() => other.TransactAsync(static _ => Task.CompletedTask).Wait()); }
        }));

        if (fault == "nested") { Assert.IsType<NestedTransactionException>(end); }
        else if (fault is "result" or "race") { Assert.IsType<InvalidOperationException>(end, exactMatch: false); }
        else { Assert.Equal("table", (end as RefusedException ?? end?.InnerException as RefusedException)?.Missing); }

        Assert.Equal((0, 0, 1), (_errors.Count, _rejected.Count, _waiting.Count));
        Assert.Equal("/v1/messages/leave", _servers.All[^1].Path);
    }

    [Fact]
    public async Task A_slow_handler_is_reported_while_it_runs()
    {
        int reports = 0;
        await ConsumeAsync(isTopic: false, 1, (_, _) =>
        {
            _servers.Time.Advance(TimeSpan.FromSeconds(31));
            reports = _errors.Count;
        });

        Assert.Equal(1, reports);
        Assert.EndsWith("'id0' of the queue 'q'.", _errors[0].Error.Message, StringComparison.Ordinal);
        Assert.Equal("replies", _errors[0].Message!.ReplyTo);
    }

    // A new consumer sees all messages, and is stopped when it has received the last one.
    private async Task ConsumeAsync(bool isTopic, int newMessages, Action<int, QuorateTransaction> handle)
    {
        using var stop = new CancellationTokenSource();
        _waiting.AddRange(Enumerable.Range(0, newMessages).Select(static number => new Message(number)));
        _servers.OnCall = async (asked, _) =>
        {
            if (_waiting.Count == 0) { await stop.CancelAsync(); }
            JsonNode request = JsonNode.Parse(((BytesValue)asked.Request).Value.Span)!;
            string answer = asked.Path switch
            {
                "/v1/messages/receive" => Receive(isTopic, (int)request["max"]!),
                "/v1/messages/reject" => Reject(int.Parse((string)request["receipt"]!, provider: null)),
                "/v1/transactions" => Commit(request),
                _ => "200 {}",
            };
            return TransactionRpc.AnswerOf(
                int.Parse(answer[..3], provider: null), Encoding.UTF8.GetBytes(answer[4..].Replace('\'', '"')),
                isTransaction: false);
        };
        using QuorateClient client = _servers.Client();
        await client.ConsumeBatchAsync(
            isTopic ? MessageSource.Topic("k", "t", "g") : MessageSource.Queue("k", "q"),
            async (batch, transaction) =>
            {
                foreach (ConsumedMessage message in batch)
                {
                    transaction.Redis("r").ListRightPush("applied", message.Text);
                    handle(int.Parse(message.Text, provider: null), transaction);
                }
            },
            new() { RetryDelay = TimeSpan.FromMilliseconds(1), OnError = (error, one) => _errors.Add((error, one)) },
            cancellationToken: stop.Token);
    }

    // A queue repeats a message alone.
    private string Receive(bool isTopic, int max)
    {
        int repeated = isTopic ? -1 : _waiting.FindIndex(static one => one.Deliveries > 0);
        IEnumerable<Message> messages = _waiting.Take(repeated < 0 ? max : Math.Clamp(repeated, 1, max));
        return $"200 {{'cursor':'','messages':[{string.Join(',', messages.Select(JsonOf))}]}}";

        string JsonOf(Message one) => $"{{'receipt':'{one.Number}','value':'{one.Number}'," + (isTopic
            ? $"'topic':'t','partition':0,'offset':{one.Number},'deliveries':{one.Deliveries + 1},"
                + $"'attempt':{{'then':[['attempt']]}},'acknowledge':{{'if':[{{'offset':{one.Number}}}],"
                + $"'then':[['commit',{one.Number + 1}]]}}}}"
            : $"'queue':'q','messageId':'id{one.Number}','replyTo':'replies','deliveries':{++one.Deliveries},"
                + $"'acknowledge':{{'then':[['ack',{one.Number}]]}}}}");
    }

    private string Reject(int number)
    {
        _waiting.RemoveAll(one => one.Number == number);
        _rejected.Add(number);
        return "200 {'deadLetters':'dead'}";
    }

    private string Commit(JsonNode request)
    {
        JsonNode[] operations = All("then");
        if (operations.Length > 128) { return "400 {}"; }
        if (request.ToJsonString().Contains("missing", StringComparison.Ordinal))
        {
            return "400 {'error':{'code':'invalid','message':'The table does not exist.','missing':'table'}}";
        }

        Assert.All(All("if"), condition => Assert.Equal(_waiting[0].Number, (int)condition["offset"]!));
        foreach (JsonNode operation in operations)
        {
            switch ((string)operation[0]!)
            {
                case "attempt": _waiting[0].Deliveries++; break;
                case "commit": _waiting.RemoveAll(one => one.Number < (int)operation[1]!); break;
                case "ack": _waiting.RemoveAll(one => one.Number == (int)operation[1]!); break;
                case "RPUSH": _applied.Add(int.Parse((string)operation[2]!, provider: null)); break;
            }
        }

        _commits++;
        return "200 {'committed':true}";

        JsonNode[] All(string field) =>
            [.. request["parts"]!.AsArray().SelectMany(part => part![field]?.AsArray() ?? []).OfType<JsonNode>()];
    }

    private sealed record Message(int Number)
    {
        public int Deliveries { get; set; }
    }
}
