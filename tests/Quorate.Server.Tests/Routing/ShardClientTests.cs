using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Doors.Transactions;
using Quorate.DynamoDb.Door;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.Etcd.Door;
using Quorate.Kafka.Door.Shards;
using Quorate.Replication;
using Quorate.Rpc.Transactions;
using Quorate.S3.Door.Upkeep;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Server.Tests.Routing;

public sealed class ShardClientTests
{
    private static readonly ShardId First = ScriptedNode.First;
    private static readonly ShardId Second = ScriptedNode.Second;
    private static readonly byte[] Command = [0xAB];
    private static readonly TransactionCommand Open = new TransactionCommand.OpenGate(7);

    // Members of released builds serve beside this one, so no line may change.
    [Fact]
    public async Task Requests_between_members_have_the_released_bytes()
    {
        var node = new ScriptedNode();
        await node.SendAsync(First, Open);
        await node.SendAsync(new ShardCommand(ShardId.First, Open) { AdmitsReply = static _ => true });
        await new PartPlanning(node, static _ => null, new KvPlanner(static _ => null))
            .PlanAsync(new(0, new("k", [], [], default), 0, "", true), default);

        var volumes = new VolumeClient(node);
        await volumes.ProposeAsync(Second, Command, default);
        await volumes.StatusAsync(Second);
        await volumes.StatusAsync(Second, isFresh: true, default);
        await volumes.FindAsync(Second, [default], isFresh: true, default);
        await volumes.ListAsync(Second, after: null, isFresh: false, default);
        await new IndexClient(node).JudgeAsync(First, Second, [], isFresh: true, default);

        var tables = new TableShards(new TableKeyspace(node, "k"));
        await tables.TryProposeAsync(Second, new ReleaseOutbox(), default);
        await tables.TryReadAsync(Second, new ReadProgress(), ReadLevel.Linearizable, default);

        var topics = KafkaQueries.ClientOf(node);
        await topics.ProposeAsync(Second, Command);
        await topics.QueryAsync(Second, new PartitionQuery(true, false, false, room: 9, []));

        Assert.Equal(
            [
                "transactions 2 01017E07 once", "transactions 1 01017E07 once", "transactions 2 1000016B repeatable",
                "s3 3 01AB once", "s3 3 2000 repeatable", "s3 3 2001 repeatable", "s3 3 21010100 repeatable",
                "s3 3 220000 repeatable", "s3 2 30010300 repeatable",
                "dynamodb 3 0125 once", "dynamodb 3 020120 repeatable",
                "kafka 3 01AB once", "kafka 3 02010009 repeatable",
            ],
            node.Forwarded.Select(static one => string.Join(
                ' ', one.Door, one.Shard.Value, Convert.ToHexString([.. one.Body.ToArray().Take(4)]),
                one.IsRetryable ? "repeatable" : "once")));
        Assert.NotNull(node.Forwarded[1].AdmitsReply);
    }

    [Theory]
    [InlineData(RequestOutcome.Unknown, TransactionStatus.Unknown)]
    [InlineData(RequestOutcome.NoShard, TransactionStatus.Unavailable)]
    [InlineData(RequestOutcome.TooBusy, TransactionStatus.Unavailable)]
    [InlineData(RequestOutcome.OverQuota, TransactionStatus.NoSpace)]
    public async Task A_forwarded_command_is_sent_once_and_keeps_its_outcome(
        RequestOutcome outcome, TransactionStatus status)
    {
        var node = new ScriptedNode { OutcomeElsewhere = () => outcome };
        Assert.Equal(outcome, (await new ShardClient(node, "door").ProposeAsync(Second, Command)).Outcome);
        Assert.Equal(outcome, (await new VolumeClient(node).ProposeAsync(Second, Command, default)).Outcome);
        Assert.Equal(status, (await node.SendAsync(Second, Open)).Status);
        Assert.Equal((3, 0), (node.Forwarded.Count, node.Proposals));
    }

    [Fact]
    public async Task A_command_is_proposed_here_if_the_shard_arrives_during_the_search()
    {
        var node = new ScriptedNode { OutcomeElsewhere = static () => null };
        await ShardClient.ForAnyMember(node, "door").ProposeAsync(First, Command);
        Assert.Equal((1, 1), (node.Forwarded.Count, node.Proposals));
    }

    [Theory]
    [InlineData(false, RequestOutcome.NoShard, 1)]
    [InlineData(false, RequestOutcome.Unknown, 0)]
    [InlineData(true, RequestOutcome.NoShard, 0)]
    public async Task Only_a_refused_command_of_a_client_follows_a_shard_that_leaves(
        bool isForAnyMember, RequestOutcome here, int forwarded)
    {
        var node = new ScriptedNode();
        node.Hold(Second);
        node.OutcomeHere = () => node.Held.Remove(Second) ? here : throw new InvalidOperationException();
        ShardClient client = isForAnyMember ? ShardClient.ForAnyMember(node, "door") : new(node, "door");
        await client.ProposeAsync(Second, Command);
        Assert.Equal(forwarded, node.Forwarded.Count);
    }
}
