using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The replicated counts of subscribers.</summary>
public sealed class SubscriberTableTests
{
    private readonly StructuresHarness _redis = new();

    [Fact]
    public void A_repeated_command_is_accepted_and_one_out_of_sequence_is_rejected()
    {
        Assert.Equal([0], _redis.Apply(Command(sequence: 1, replaces: false, "a", 1)));
        Assert.Equal([1], _redis.Apply(Command(sequence: 1, replaces: true, "a", 1)));
        Assert.Equal([1], _redis.Apply(Command(sequence: 2, replaces: false, "a", 2)));
        Assert.Equal([1], _redis.Apply(Command(sequence: 3, replaces: false, "a", 3)));
        Assert.Equal([1], _redis.Apply(Command(sequence: 3, replaces: false, "a", 3)));
        Assert.Equal([0], _redis.Apply(Command(sequence: 2, replaces: false, "a", 2)));
        Assert.Equal([0], _redis.Apply(Command(sequence: 4, replaces: false, "a", 4).AsSpan(..^1)));
        Assert.Equal(":3", _redis.Do("PUBLISH a x"));
    }

    [Fact]
    public void A_restarted_member_replaces_its_earlier_subscriptions()
    {
        _redis.Apply(Command(sequence: 1, replaces: true, "a", 1));
        _redis.Apply(Command(sequence: 900, replaces: true, "b", 1));
        Assert.Equal("*1 $1 b", _redis.Do("PUBSUB CHANNELS"));
    }

    [Fact]
    public void A_lease_expires_after_a_restart_of_the_replica_and_leaves_no_rows()
    {
        _redis.Do("PING");
        int rows = _redis.Store.Records.Count();
        _redis.Apply(Command(sequence: 1, replaces: true, "a", 1));
        _redis.Restart();
        _redis.Clock += 4999;
        _redis.Tick();
        Assert.Equal(":1", _redis.Do("PUBLISH a x"));
        _redis.Clock++;
        _redis.Tick();
        Assert.Equal((rows, null), (_redis.Store.Records.Count(), _redis.Machine.NextDeadline));
    }

    [Fact]
    public void Entries_of_the_previous_feature_level_keep_their_rules()
    {
        ApplyOld(Command(sequence: 1, replaces: true, "a", 1));
        Assert.Equal(":0", _redis.Do("PUBLISH a x"));
        Assert.Contains("not allowed from script", DoOld("EVAL return(redis.call('pubsub','numpat')) 0"));
        Assert.Equal("+OK", DoOld("CONFIG SET slowlog-max-len -1"));
    }

    internal static byte[] Command(ulong sequence, bool replaces, string channel, int subscribers)
    {
        var command = new ByteWriter();
        SubscriberTable.WriteCommand(command, new NodeId(1), sequence, replaces, TimeSpan.FromSeconds(5));
        SubscriberTable.WriteChange(command, ChannelKind.Exact, channel, subscribers);
        return command.ToArray();
    }

    private string DoOld(string line)
    {
        var (words, batch, command) = (new Arguments(), new CommandBatch(), new ByteWriter());
        words.Set([.. line.Split(' ').Select(System.Text.Encoding.ASCII.GetBytes)]);
        batch.Add(words);
        batch.Write(command, database: 0, protocol: 2, isTransaction: false);
        return ApplyOld(command.Written);
    }

    private string ApplyOld(ReadOnlySpan<byte> payload)
    {
        var reply = new ByteWriter();
        var command = new CommittedCommand(new LogIndex(1), default, payload)
        {
            Level = FeatureLevel.ClusterWideRedisClients - 1,
        };
        _redis.Machine.Apply(command, _redis.Store, reply);
        _redis.Machine.FlushBufferedWrites(_redis.Store);
        return StructuresHarness.Text(reply.Written[1..]);
    }
}
