using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Doors.Safety;

/// <summary>Finds what limits the growth of the cluster, and the command that lifts each limit.</summary>
internal sealed class GrowthLimits(SafetyFacts facts, VerdictDraft draft)
{
    private const int Replicas = 3;
    private const int MaxReplicas = 7;
    private const int MaxNamed = 8;
    private const long NotableBytes = 1L << 30;

    // Four times the size at which a shard that can split does so by default.
    private const long LargeBytes = 8L << 30;

    // The rate at which a shard that can split does so by default.
    private const long BusyBytesPerSecond = 4L << 20;

    // A split needs twice the shard's size in free space, so the warning must come before a third of the disk.
    private const int DiskParts = 4;

    private readonly PlacementReport _map = facts.Placement;
    private readonly NodeFacts[] _members = [.. facts.FullMembers];
    private readonly Dictionary<ShardId, (NodeId Leader, long Bytes)> _held = facts.Placement.LeadersAndSizes();

    /// <summary>True if a finding may name this shard, so its member must report whether it would split.</summary>
    public static bool MayName(ReplicaLoad held, NodeLoad load) => held.RecentRate >= BusyBytesPerSecond / 4
        || held.Bytes >= NotableBytes || (load.TotalBytes > 0 && held.Bytes >= load.TotalBytes / DiskParts / 2);

    public void Judge()
    {
        JudgeMembers();
        JudgeShards();
        JudgeLeaders();
    }

    private static string Size(long bytes) => bytes >= 2L << 30 ? $"{bytes >> 30} GiB" : $"{bytes >> 20} MiB";

    private static long SmallestDisk(IEnumerable<NodeFacts> members) => members
        .Select(static member => member.Load?.TotalBytes ?? 0).Where(static bytes => bytes > 0)
        .DefaultIfEmpty(long.MaxValue).Min();

    // The index of erasure-coded objects must survive as many failures as their fragments.
    private static int ReplicasFor(Keyspace keyspace) =>
        Math.Clamp((2 * keyspace.Erasure.Parity) + 1, Replicas, MaxReplicas);

    private void JudgeMembers()
    {
        long disk = SmallestDisk(_members);
        int members = Math.Max(_members.Length, facts.StandbyMembers.Count());
        Keyspace[] everywhere =
        [
            .. _map.Keyspaces.All.Prepend(Catalog.DefaultKeyspace)
                .Where(one => !one.DataRole.IsRedundant)
                .Where(one => _map.Table.Find(one.PlacedShards.FirstOrDefault()) is { ReplicationFactor: 0 })
                .Where(one => ReplicasFor(one) < members && ReplicasFor(one) <= _members.Length)
                .OrderByDescending(one => one.Shards.Sum(BytesOf)),
        ];
        if (everywhere.Length > 0)
        {
            bool isUrgent = _members.Length > MaxReplicas
                || everywhere.SelectMany(static one => one.Shards).Sum(BytesOf) >= disk / DiskParts;
            string names = VerdictDraft.List(everywhere.Select(static one => one.Name));
            IEnumerable<string> commands = everywhere.Take(MaxNamed)
                .Select(static one => $"quorate keyspace update {one.Name} --replicas {ReplicasFor(one)}");
            string holders = $"{members} {(members > _members.Length ? "standby " : "")}members";
            Add(
                isUrgent, $"each of the {holders} stores all of {names}, so more members add no capacity",
                ("to keep fewer replicas, of which a minority can fail", string.Join(" && ", commands)));
            if (members == _members.Length) { return; }
        }

        long shared = _map.Table.All
            .Where(one =>
                (one.ReplicationFactor == 0 || one.ReplicationFactor >= _members.Length) && RoleOf(one).Erasure.IsNone)
            .Sum(one => BytesOf(one.Shard));
        if (shared >= disk / 2)
        {
            Add(
                isUrgent: true, $"every member stores the same {Size(shared)}, and the smallest disk has {Size(disk)}",
                ("use larger disks, or add members with 'quorate start --join' until they outnumber the replicas", ""));
        }
    }

    private void JudgeShards()
    {
        long total = _held.Values.Sum(static one => one.Bytes);
        int named = 0;
        foreach (ShardPlacements shard in _map.Table.All.OrderByDescending(one => BytesOf(one.Shard)))
        {
            (ShardRole role, long bytes) = (RoleOf(shard), BytesOf(shard.Shard));
            if (role.StoresFiles || SettledKeyspaceOf(shard.Shard) is not { } keyspace) { continue; }
            long disk = SmallestDisk(_members.Where(member => shard.DesiredOn(member.Node) is not null));
            bool isLarge = bytes > LargeBytes && keyspace.AutoSplit.Bytes == 0;
            bool leavesMembersIdle = role.IsOnlyDataShard && bytes >= NotableBytes && 3 * bytes > 2 * total
                && shard.ReplicationFactor > 0 && _members.Length > Math.Max(Replicas, shard.ReplicationFactor);
            string? limit = bytes >= disk / DiskParts ? $"and must fit on a disk of {Size(disk)}"
                : isLarge ? "so its repair takes long"
                : leavesMembersIdle ? "which is most of the data, so members without it add little capacity"
                : null;
            if (limit is null) { continue; }

            // Each new shard gets half of the size at which this warning begins.
            long shards = 1 + (2 * bytes / Math.Clamp(disk / DiskParts, 1, LargeBytes));
            Add(
                isLarge || bytes >= disk / DiskParts, $"{TitleOf(shard.Shard)} has {Size(bytes)}, {limit}",
                Division(keyspace, shard.Shard, shards));
            if (++named == MaxNamed) { return; }
        }
    }

    private void JudgeLeaders()
    {
        if (_members.Length < Replicas) { return; }
        Dictionary<NodeId, long> rates =
            _members.ToDictionary(static one => one.Node, static one => Led(one).Sum(static held => held.RecentRate));
        NodeFacts leader = _members.MaxBy(one => rates[one.Node])!;
        (long rate, long total) = (rates[leader.Node], rates.Values.Sum());
        if (rate < BusyBytesPerSecond || 3 * rate <= 2 * total) { return; }
        ReplicaLoad busiest = Led(leader).MaxBy(static held => held.RecentRate);
        if (SettledKeyspaceOf(busiest.Shard) is not { } keyspace) { return; }
        string problem = $"member {facts.NameOf(leader.Node)} leads {100 * rate / total} % of all writes";
        (string, string) division = Division(keyspace, busiest.Shard, shards: 0);
        if (3 * busiest.RecentRate > 2 * total)
        {
            Add(
                isUrgent: true, $"{problem}, because {TitleOf(busiest.Shard)} gets {Size(busiest.RecentRate)}/s",
                division);
            return;
        }

        // The command moves only the first shard of a keyspace.
        IEnumerable<string> moves =
            from held in Led(leader)
            where SettledKeyspaceOf(held.Shard)?.Shard == held.Shard && 10 * held.RecentRate >= rate
            from successor in _map.SuccessorsOf(held.Shard)
            where rates[successor] + held.RecentRate < rate
            orderby held.RecentRate descending, rates[successor]
            select $"quorate member move-leader {facts.NameOf(successor)} --keyspace {facts.KeyspaceOf(held.Shard)}";
        Add(
            isUrgent: true, problem,
            moves.FirstOrDefault() is { } move ? ("to share them", move) : division);

        static IEnumerable<ReplicaLoad> Led(NodeFacts member) =>
            (member.Load?.Shards ?? []).Where(static held => held is { IsLeader: true, Volume: null });
    }

    // How to divide the data and the writes of a shard.
    private (string Advice, string Command) Division(Keyspace keyspace, ShardId shard, long shards)
    {
        if (facts.Kinds.Find(keyspace.Machine) is not { } kind) { return ("put new data into another keyspace", ""); }
        bool isCache = _members.Any(one => facts.ReplicaOn(one.Node, shard) is { RefusesSplit: true });
        string? obstacle = kind.Slots is null ? $"{kind.Name} keyspaces stay on one shard"
            : keyspace.DataRole.IsRedundant ? "an available keyspace cannot be sharded"
            : isCache ? "a cache cannot be split"
            : keyspace.DataRole.IsOnlyDataShard && _map.Keyspaces.CdcKeyspaces.Contains(keyspace.Name)
                ? "its change topic needs one shard"
            : null;
        if (obstacle is not null)
        {
            string name = Enumerable.Range(2, short.MaxValue).Select(number => $"{kind.Name}-{number}")
                .First(one => _map.Keyspaces.Find(one) is null);
            string factor = _members.Length > Replicas ? " --replicas 3" : "";
            return (
                $"{obstacle}, so delete some {kind.Contents} or move them to another keyspace; to create one",
                $"quorate keyspace create {name} --kind {kind.Name}{factor}");
        }

        if (keyspace.DataRole.HasSlots)
        {
            return keyspace.SlotsOf(shard) is var slots && slots.Last - slots.First < 2
                ? ("it has too few hash slots to split, so use more keys or partitions", "")
                : ("to split it, unless one key or partition causes this", $"quorate shard split {shard.Value}");
        }

        shards = Math.Clamp(Math.Max(shards, 2 * _members.Length), 4, SplitRules.MaxShards);
        return ("to shard it", $"quorate keyspace update {keyspace.Name} --shards {shards}");
    }

    private void Add(bool isUrgent, string problem, (string Advice, string Command) remedy)
    {
        string text = $"{problem}; {remedy.Advice}{(remedy.Command.Length > 0 ? ", run: " : "")}{remedy.Command}";
        draft.Add(new(SafetyCheck.Growth, isUrgent ? SafetyLevel.Warning : SafetyLevel.Ok, text)
        {
            Command = remedy.Command,
        });
    }

    private long BytesOf(ShardId shard) => _held.GetValueOrDefault(shard).Bytes;

    private ShardRole RoleOf(ShardPlacements shard) => _map.Keyspaces.RoleOf(shard.Shard);

    // A keyspace that is being restored or divided would refuse the command, and may not need it afterwards.
    private Keyspace? SettledKeyspaceOf(ShardId shard) => shard == ShardId.First ? Catalog.DefaultKeyspace
        : _map.Keyspaces.Find(shard) is { IsRestoring: false, TargetShardCount: 0, ActiveSplit: null } found ? found
        : null;

    private string TitleOf(ShardId shard) => $"shard {shard.Value} ({facts.KeyspaceOf(shard)})";
}
