using System.Text;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Commits;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>A Kafka shard in transactions across keyspaces.</summary>
public sealed class CommitTests
{
    private const string Expect = """{"group":"g","topic":"in","partition":0,"offset":null}""";
    private const string Commit = """["commit","g","in",0,5]""";
    private const string Read = """["offset","g","in",0]""";
    private const string Produce = """["produce","out","key",{"base64":"AP8="},{"partition":1,"headers":{"h":"v"}}]""";

    private readonly StreamsHarness _shard = new();
    private ulong _attempts;

    public CommitTests()
    {
        _shard.Create("in");
        _shard.Create("out", partitions: 2, ("cleanup.policy", "compact"), ("max.message.bytes", "200"));
    }

    private long Committed => GroupQueries.Find(_shard.Store, "g") is { } group
        ? GroupQueries.FindOffset(_shard.Store, group.Number, "in", 0)?.Offset ?? -1
        : -1;

    [Fact]
    public void A_decision_appends_and_commits_an_offset_only_while_its_condition_holds()
    {
        TransactionReply first = Decide(Part(Expect, Read, Produce, Commit, Read, Produce));
        Assert.Equal(
            """null {"topic":"out","partition":1,"offset":0} null 5 {"topic":"out","partition":1,"offset":1}""",
            string.Join(' ', new KafkaPlanner().ResultsOf(first.Results[0].Bytes)
                .Select(static one => one?.ToJsonString() ?? "null")));
        TransactionReply second = Decide(Part(Expect, Produce));
        Assert.Equal(TransactionStatus.ConditionFailed, second.Status);
        Assert.Equal([0], FailedConditions.Read(second.Results[0].Bytes.Span));

        Assert.Equal(5, Committed);
        Assert.Equal(2, _shard.Read("out", 1).Count);
        StreamRecord record = _shard.Read("out", 1)[0];
        Assert.Equal((_shard.Time, "h"), (record.Time, record.Headers.Single().Name));
        Assert.Equal([0, 255], record.Value!.Value.ToArray());
    }

    [Theory]
    [InlineData(null, 1, "is compacted")]
    [InlineData("key", 300, "max.message.bytes")]
    public void A_record_that_its_topic_refuses_stops_the_whole_part(string? key, int bytes, string reason)
    {
        string bad = $"""["produce","out",{JsonSerializer.Serialize(key)},"{new('x', bytes)}",{"{\"partition\":0}"}]""";
        TransactionReply reply = Decide(Part(Produce, Commit, bad));
        Assert.Equal(TransactionStatus.Invalid, reply.Status);
        Assert.Contains(reason, Encoding.UTF8.GetString(reply.Results[0].Bytes.Span), StringComparison.Ordinal);
        Assert.Equal((0, -1), (_shard.ExtentOf("out", 1).Next, Committed));
    }

    [Fact]
    public void A_prepared_offset_is_locked_until_it_is_settled()
    {
        Assert.Equal(StreamError.None, CommitPlainly(2));
        Settlement prepared = Prepare(Part(Read, Commit));
        _shard.Restart();
        Assert.Equal(OffsetLocks.Error, CommitPlainly(3));
        Assert.Equal(OffsetLocks.Error, CreateTopic.ReadReply(_shard.Do(static to => DeleteGroup.Write(to, "g"))));
        Assert.True(OffsetLocks.Block(_shard.Store, "g", isWrite: false));
        Assert.False(OffsetLocks.Block(_shard.Store, "gg", isWrite: true));
        _shard.Clock += (long)TimeSpan.FromDays(30).TotalMilliseconds;
        _shard.Tick();
        Assert.Equal(2, Committed);

        Send(new TransactionCommand.Settle([prepared]));
        Assert.Equal((5, 0), (Committed, _shard.Machine.Transactions.Counts.Mismatches));
        Assert.Equal(StreamError.None, CommitPlainly(6));
    }

    [Fact]
    public void A_prepared_offset_does_not_reach_a_new_topic_of_the_same_name()
    {
        CommitPlainly(2);
        ReadOnlyMemory<byte> part = Part(Read, Commit);
        Settlement prepared = Prepare(part);
        _shard.Do(static to => DeleteTopic.Write(to, "in"));
        _shard.Create("in");
        Send(new TransactionCommand.Settle([prepared]));
        Assert.Equal((-1, 0), (Committed, _shard.Machine.Transactions.Counts.Mismatches));
        Assert.Equal(TransactionStatus.Moved, Decide(part).Status);
    }

    [Fact]
    public void Damaged_requests_and_parts_are_refused_without_an_exception()
    {
        var random = new Prng(37);
        string[] steps = [Expect, Commit, Read, Produce];
        string[] tokens = ["null", "-1", "1e99", "\"\"", "[]", "{}", "\"\\ud800\"", "true", "9999999999", "\"out\""];
        int refused = 0;
        for (int round = 0; round < 2000; round++)
        {
            string[] words = steps[random.Below(steps.Length)].Split(',');
            words[random.Between(1, words.Length - 1)] = tokens[random.Below(tokens.Length)];
            if (Record.Exception(() => Part(string.Join(',', words))) is { } failure)
            {
                Assert.True(failure is PartRefusedException or JsonException, $"{failure}");
                refused++;
            }

            byte[] part = Part(Expect, Produce, Commit, Read).ToArray();
            part[random.Below(part.Length)] = (byte)random.Next();
            Assert.NotEqual(TransactionStatus.Unknown, Decide(part).Status);
        }

        Assert.InRange(refused, 1000, 1999);
    }

    private ReadOnlyMemory<byte> Part(params string[] steps) => new CommitPart(
        StreamCaller.Nobody,
        [.. steps.Select(static step => JsonElement.Parse(step))
            .Select(static json => json.ValueKind == JsonValueKind.Array
                ? CommitJson.ReadOperation(json)
                : CommitJson.ReadCondition(json))
            .Select(step => step with { TopicId = StreamQueries.FindTopic(_shard.Store, step.Topic)?.Id ?? 0 })])
        .Encode();

    private TransactionReply Send(TransactionCommand command) =>
        TransactionReply.Decode(_shard.Do(to => to.Raw(command.Encode().Span)));

    private TransactionReply Decide(ReadOnlyMemory<byte> part) =>
        Send(new TransactionCommand.Decide(new(1, ++_attempts), 1, part));

    private Settlement Prepare(ReadOnlyMemory<byte> part)
    {
        var attempt = new AttemptId(1, ++_attempts);
        TransactionReply vote = Send(new TransactionCommand.Prepare(attempt, 1, new(2), part));
        Assert.Equal(TransactionStatus.Done, vote.Status);
        return new(attempt, vote.PreparedIn);
    }

    private StreamError CommitPlainly(long offset) => CreateTopic.ReadReply(
        _shard.Do(to => CommitOffsets.Write(to, "g", new(-1, "", null), 0, [new("in", 0, offset, -1, "")])));
}
