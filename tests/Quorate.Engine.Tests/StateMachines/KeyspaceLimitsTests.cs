using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>The records of the limits of keyspaces.</summary>
public sealed class KeyspaceLimitsTests
{
    private readonly KeyValueHarness _kv = new();

    [Fact]
    public void Limits_change_one_by_one_and_end_with_their_keyspace()
    {
        _kv.Do(new KvCommand.KeyspaceCreate("a", 0));
        ulong unlimited = _kv.Hash;
        _kv.Do(new KvCommand.KeyspaceSetLimits("a") { Connections = 5, Weight = 3 });
        Assert.NotEqual(unlimited, _kv.Hash);
        _kv.Do(new KvCommand.KeyspaceSetLimits("a") { RequestsPerSecond = 7, BytesPerSecond = 1L << 40 });
        _kv.Do(new KvCommand.KeyspaceSetLimits("default") { Weight = 100 });

        // Other changes of the list keep them.
        _kv.Do(new KvCommand.KeyspaceUpdate("a", 7));
        _kv.Do(new KvCommand.KeyspaceTell("a", IsTold: true));
        _kv.Do(new KvCommand.KeyspacesLock(Expected: 0, LockId: 2));
        Expect(new(2), new(5, 7, 1L << 40, 3));
        Expect(ShardId.First, new(0, 0, 0, 100));
        Expect(ShardId.Cluster, KeyspaceLimits.None);

        _kv.Do(new KvCommand.KeyspaceDelete("a"));
        _kv.Do(new KvCommand.KeyspaceCreate("a", 0));
        Expect(new(3), KeyspaceLimits.None);
        Expect(ShardId.First, new(0, 0, 0, 100));
        _kv.Do(new KvCommand.KeyspaceSetLimits("default") { Weight = KeyspaceLimits.DefaultWeight });
        Assert.Empty(_kv.Machine.Keyspaces.Limits);
        Assert.Empty(KeyspaceBook.ReadAll(_kv.Writer).Limits);
    }

    [Fact]
    public void Invalid_and_early_commands_change_nothing()
    {
        var valid = new KvCommand.KeyspaceSetLimits("default") { Connections = 1 };
        KvCommand[] invalid =
        [
            valid with { Connections = -1 }, valid with { RequestsPerSecond = -1 }, valid with { BytesPerSecond = -1 },
            valid with { BytesPerSecond = long.MaxValue }, valid with { Weight = 0 }, valid with { Weight = 101 },
        ];
        Assert.All(invalid, command => Assert.Equal("Malformed@1", _kv.Do(command)));
        Assert.Equal("KeyspaceNotFound@1", _kv.Do(valid with { Name = "other" }));
        _kv.Level = FeatureLevel.KeyspaceLimits - 1;
        Assert.Equal("Malformed@1", _kv.Do(valid));
        Assert.Same(KeyspaceList.Empty, KeyspaceBook.ReadAll(_kv.Writer));
    }

    [Fact]
    public void Every_shard_has_the_limits_of_its_keyspace_and_finding_them_allocates_nothing()
    {
        var limits = new KeyspaceLimits(1, 2, 3, 4);
        var keyspace = new Keyspace("a", new(2), Catalog.KeyValue.Id, [], QuotaBytes: 0)
        {
            Groups = [new(new(2), SlotRange.Part(0, 2)), new(new(3), SlotRange.Part(1, 2))],
        };
        KeyspaceList list = KeyspaceList.Empty.With(keyspace).WithLimits(KeyspaceList.Empty.Limits.Add("a", limits));
        Assert.Same(limits, list.LimitsOf(new ShardId(2)));
        long before = GC.GetAllocatedBytesForCurrentThread();
        KeyspaceLimits found = list.LimitsOf(new ShardId(3));
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Same(limits, found);
    }

    [Fact]
    public void The_stored_bytes_never_change()
    {
        var command = new KvCommand.KeyspaceSetLimits("a") { Connections = 1, BytesPerSecond = 3 };
        var payload = new ByteWriter();
        command.Encode(payload);
        Assert.Equal("016F0161" + "0102" + "00" + "0106" + "00", Convert.ToHexString(payload.Written));
        _kv.Do(new KvCommand.KeyspaceCreate("a", 0));
        _kv.Do(command);
        Assert.True(_kv.Writer.TryGet([0x0F, 0xFF, 0x01, (byte)'a'], out ReadOnlySpan<byte> record));
        Assert.Equal("010100060A", Convert.ToHexString(record));
    }

    private void Expect(ShardId shard, KeyspaceLimits limits)
    {
        Assert.Equal(limits, _kv.Machine.Keyspaces.LimitsOf(shard));
        Assert.Equal(limits, KeyspaceBook.ReadAll(_kv.Writer).LimitsOf(shard));
    }
}
