using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>A cluster without data: it does at once what a plan says, and tells what each member holds.</summary>
internal sealed class PlannedCluster
{
    private const long DiskBytes = 1L << 40;

    private readonly Prng _random;
    private readonly SortedDictionary<NodeId, Member> _members = [];
    private readonly Dictionary<ShardId, long> _sizes = [];
    private readonly Dictionary<ShardId, NodeId> _leaders = [];
    private readonly bool _hasZones;
    private ulong _index = 1;

    /// <summary>A cluster of any size, with shards of any size, in zones or without.</summary>
    public PlannedCluster(ulong seed)
    {
        _random = new(seed);
        _hasZones = _random.Chance(1, 2);
        int members = 3 + _random.Below(8);
        for (int i = 0; i < members; i++) { Join(1 + _random.Below(200), Zone()); }
        int shards = 1 + _random.Below(40);
        for (int i = 1; i <= shards; i++) { Create(new((ulong)i), _random.Below(3) switch { 0 => 0, 1 => 3, _ => 1 }, _random.Chance(1, 3) ? _random.Below(200) * 1_000_000L : 0); }
    }

    /// <summary>One of equal members and shards, which all members hold at first.</summary>
    public PlannedCluster(int members, int shards, int copies, string[]? zones = null)
    {
        _random = new(1);
        for (int i = 0; i < members; i++) { Join(100, zones?[i] ?? ""); }
        for (int i = 1; i <= shards; i++) { Create(new((ulong)i), copies, bytes: 1_000_000); }
    }

    public PlacementTable Table { get; private set; } = PlacementTable.Empty.WithNext(new(1UL << 32));

    public NodeId Join(long weight, string zone = "")
    {
        var node = new NodeId((ulong)_members.Count + 1);
        _members.Add(node, new(new(node, zone, weight)));
        foreach (ShardPlacements shard in Table.All.Where(static shard => shard.ReplicationFactor == 0).ToArray()) { Move(shard, node, NodeId.None); }
        return node;
    }

    public void Lose(NodeId node) => _members[node].State = (IsHeard: false, IsLost: true);

    public void Silence(NodeId node) => _members[node].State = (IsHeard: false, IsLost: false);

    public void Leave(NodeId node) => _members[node].Mode = MemberMode.Leaving;

    public void Fill(NodeId node, int percent) => _members[node].Free = DiskBytes * (100 - percent) / 100;

    /// <summary>The member starts again with these labels.</summary>
    public void Label(NodeId node, string labels) =>
        _members[node].Traits = _members[node].Traits with { Labels = MemberLabels.Parse(labels) };

    public void Tie(ShardId shard, string label) => Table = Table.With(Table.Find(shard)! with { Label = label });

    public void Return(NodeId node) => _members[node].State = (IsHeard: true, IsLost: false);

    public int ZonesOf(ShardPlacements shard) => PlanDraft.HostsOf(shard).Select(node => _members[node].Traits.Zone).Distinct().Count();

    /// <summary>What an operator or the world does to it.</summary>
    public void ChangeAtRandom()
    {
        NodeId some = _members.Keys.ElementAt(_random.Below(_members.Count));
        ShardPlacements[] shards = [.. Table.All];
        switch (_random.Below(7))
        {
            case 0: Join(1 + _random.Below(200), Zone()); break;
            case 1: _members[some].Mode = _members[some].Mode == MemberMode.Leaving ? MemberMode.Full : MemberMode.Leaving; break;
            case 2: _members[some].Mode = MemberMode.Maintenance; break;
            case 3: Lose(some); break;
            case 4: Silence(some); break;
            case 5: _members[some].State = (IsHeard: true, IsLost: false); break;
            default:
                ShardPlacements shard = shards[_random.Below(shards.Length)];
                Table = Table.With(shard with { ReplicationFactor = 1 + (2 * _random.Below(3)) });
                break;
        }
    }

    public PlacementPlan Plan() => PlacementPlan.Make(Table, Facts, new(), ImmutableHashSet<ShardId>.Empty);

    public PlacementReport Report() =>
        new(Table.WithTraits(_members.ToImmutableSortedDictionary(one => one.Key, one => one.Value.Traits)), Facts);

    private ImmutableArray<NodeFacts> Facts =>
        [
            .. _members.Values.Select(member => new NodeFacts(member.Traits)
            {
                Mode = member.Mode,
                IsVoter = true,
                UnreachableMilliseconds = member.State.IsHeard ? 0 : 60_000,
                IsLost = member.State.IsLost && member.Mode != MemberMode.Maintenance,
                Load = new(DiskBytes, member.Free, 0, [.. Table.All.Where(shard => shard.DesiredOn(member.Traits.Node) is not null).Select(shard => new ReplicaLoad(shard.Shard, _sizes[shard.Shard], LeaderOf(shard) == member.Traits.Node))]),
            }),
        ];

    public void Do(PlacementPlan plan)
    {
        foreach (PlacementStep step in plan.Steps) { Move(Table.Find(step.Shard)!, step.To, step.From); }
        foreach (LeaderStep step in plan.Leaders) { _leaders[step.Shard] = step.To; }
    }

    public void Settle()
    {
        for (PlacementPlan plan = Plan(); !plan.Steps.IsEmpty; plan = Plan()) { Do(plan); }
    }

    /// <summary>Demands what a cluster at rest is to look like, unless too many members are gone.</summary>
    public void ExpectOrder(string where)
    {
        if (Plan().IsOutage) { return; }
        Member[] able = [.. _members.Values.Where(static member => member is { Mode: MemberMode.Full, State.IsHeard: true })];
        foreach (ShardPlacements shard in Table.All.Where(static shard => shard.ReplicationFactor > 0))
        {
            NodeId[] holders = PlanDraft.HostsOf(shard);
            bool hasRoom = able.Any(member => !holders.Contains(member.Traits.Node));
            Assert.True(holders.Length == shard.ReplicationFactor || (holders.Length < shard.ReplicationFactor && !hasRoom), $"{where}: {shard.Shard} has {holders.Length} copies of {shard.ReplicationFactor}");
            Assert.True(!hasRoom || holders.All(holder => _members[holder] is { State.IsLost: false } or { Mode: MemberMode.Maintenance }), $"{where}: {shard.Shard} is on a member that is lost");
            bool hasLabeledRoom = able.Select(static member => member.Traits.Node).Except(holders).Any(HasLabel);
            Assert.True(
                holders.Where(holder => _members[holder].Mode == MemberMode.Leaving)
                    .All(holder => !(HasLabel(holder) ? hasLabeledRoom : hasRoom)),
                $"{where}: {shard.Shard} is on a member that leaves");
            Assert.True(!hasLabeledRoom || holders.All(HasLabel), $"{where}: {shard.Shard} lacks its label");

            bool HasLabel(NodeId node) => _members[node].Traits.Labels.Satisfies(shard.Label);
        }
    }

    private void Create(ShardId shard, int copies, long bytes)
    {
        _sizes[shard] = bytes;
        Table = Table.With(new(shard, [], new(_index++), [], LogIndex.Zero) { ReplicationFactor = copies });
        foreach (NodeId node in _members.Keys) { Move(Table.Find(shard)!, node, NodeId.None); }
    }

    private void Move(ShardPlacements shard, NodeId to, NodeId from)
    {
        Assert.True(to == NodeId.None || shard.DesiredOn(to) is null);
        ImmutableArray<Placement> wanted = [.. shard.Desired.Where(placement => placement.Node != from)];
        if (to != NodeId.None)
        {
            wanted = wanted.Add(new(Table.Next, to, ReplicaRole.Voter));
            Table = Table.WithNext(new(Table.Next.Value + 1));
        }

        Assert.NotEmpty(wanted);
        Table = Table.With(shard with { Desired = wanted, Members = wanted, DesiredAt = new(_index++) });
    }

    private NodeId LeaderOf(ShardPlacements shard)
    {
        NodeId[] holders = PlanDraft.HostsOf(shard);
        return _leaders.TryGetValue(shard.Shard, out NodeId leader) && holders.Contains(leader) ? leader : holders[0];
    }

    private string Zone() => _hasZones ? $"{"ab"[_random.Below(2)]}/{_random.Below(3)}" : "";

    private sealed class Member(MemberTraits traits)
    {
        public MemberTraits Traits { get; set; } = traits;

        public MemberMode Mode { get; set; }

        public (bool IsHeard, bool IsLost) State { get; set; } = (true, false);

        public long Free { get; set; } = DiskBytes * 9 / 10;
    }
}
