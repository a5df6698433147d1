using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Fixtures;

/// <summary>A node of one with a keyspace of several groups, each with a real machine.</summary>
internal sealed class SpreadNode : INodeClient
{
    private const ulong First = 2;

    private readonly FakeNode[] _groups;

    public SpreadNode(int groups, ShardListeners? listeners = null)
    {
        _groups =
        [
            .. Enumerable.Range(0, groups).Select(i => new FakeNode(
                RedisKind.WithListeners(_ => listeners?.Of(new(First + (ulong)i))), SlotRange.Part(i, groups))),
        ];
        foreach (FakeNode group in _groups) { group.Started = _groups[0].Started; }
        Keyspaces = new(new(First + (ulong)groups),
        [
            new Keyspace("cache", new(First), RedisKind.Machine.Id, [], QuotaBytes: 0) { Groups = [.. Enumerable.Range(0, groups).Select(i => new KeyspaceGroup(new(First + (ulong)i), SlotRange.Part(i, groups)))] },
        ]);
    }

    public SpreadNode(KeyspaceList keyspaces, params FakeNode[] groups) => (Keyspaces, _groups) = (keyspaces, groups);

    public KeyspaceList Keyspaces { get; set; }

    /// <summary>Its list has the last two groups in each other's place.</summary>
    public bool TakesGroupsForEachOther
    {
        set
        {
            if (!value || Keyspaces.Find("cache") is not { Groups: [.. var others, var one, var other] } keyspace) { return; }
            Keyspaces = new(Keyspaces.Next, [keyspace with { Groups = [.. others, one with { Shard = other.Shard }, other with { Shard = one.Shard }] }]);
        }
    }

    /// <summary>Limits the keyspace's requests and bytes per second.</summary>
    public void Limit(int requests = 0, long bytes = 0) => Keyspaces = Keyspaces.WithLimits(
        Keyspaces.Limits.SetItem("cache", new(0, requests, bytes, KeyspaceLimits.DefaultWeight)));

    /// <summary>Deletes the keyspace.</summary>
    public void Delete() => Keyspaces = new(Keyspaces.Next, []);

    /// <summary>Its list has the first two groups as one that is to be split: they have told nobody yet that it is done.</summary>
    public bool IsSplitting
    {
        init
        {
            if (!value || Keyspaces.Find("cache") is not { Groups: [var one, var other, .. var others] } keyspace) { return; }
            KeyspaceGroup whole = one with { Slots = new(one.Slots.First, other.Slots.Last) };
            Keyspaces = new(Keyspaces.Next, [keyspace with { Groups = [whole, .. others], Splits = [new(one.Shard, other, [])] }]);
        }
    }

    public PlacementTable? PlacementMap { get; set; }

    public FakeMemberClock Clock { get; } = FakeMemberClock.WithoutPauses();

    public MemberClock Time => Clock;

    public ClusterId Cluster => _groups[0].Cluster;

    public int Level { get; set; } = FeatureLevel.Newest;

    public NodeId Node => _groups[0].Node;

    /// <summary>A group by its place.</summary>
    public DateTimeOffset AgreedTime => _groups[0].AgreedTime;

    public FakeNode this[int group] => _groups[group];

    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        Of(shard).ProposeAsync(FakeNode.Shard, command, cancellationToken);

    public ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) => Of(shard).ReadAsync(FakeNode.Shard, level, cancellationToken);

    public IDisposable Subscribe(ShardId shard, Action published) => Of(shard).Subscribe(FakeNode.Shard, published);

    public void Reclaim(ShardId shard) => Of(shard).Reclaim(FakeNode.Shard);

    public void ReportCorruption(ShardId shard, CorruptFileException damage) =>
        Of(shard).ReportCorruption(FakeNode.Shard, damage);

    public ShardStatus? StatusOf(ShardId shard) => Of(shard).StatusOf(FakeNode.Shard);

    public ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to) =>
        Of(shard).TransferLeadershipAsync(FakeNode.Shard, to);

    private FakeNode Of(ShardId shard) => _groups[shard.Value - First];
}
