using System.Globalization;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Holds groups of Redis keyspaces to having one owner for each slot: whoever has given it away changes no key there, by no later entry of its log, on no node. Nor does it forget those keys
/// while one of the new group's first voters, which still has its vote, has had no replica.
/// </summary>
internal sealed class SlotInvariant(SimCluster cluster) : IKindInvariant
{
    private readonly Dictionary<ShardId, List<(int Slot, ulong Entry)>> _given = [];
    private readonly Dictionary<ShardId, List<ReplicaLocation>> _lacking = []; // Of groups that splits have made: first voters of which nothing was heard yet.
    private readonly Dictionary<(int Node, ShardId Shard), LogIndex> _applying = [];

    /// <inheritdoc/>
    public void Applies(int node, ShardId shard, LogIndex index) => _applying[(node, shard)] = index;

    /// <summary>Listens to a machine beside its door.</summary>
    public IChangeListener Beside(int node, ShardId shard, IChangeListener door) =>
        new Listener(this, node, shard, door);

    /// <summary>A node tells of a change of its state.</summary>
    public void Heard(int node, NodeEvent change)
    {
        if (node < 0 || cluster.Nodes[node].IsGivenUp) { return; }
        if (change.Name == "replica-created" && !_lacking.ContainsKey(change.Shard) && cluster.Nodes[node].Core?.Keyspaces.Find(change.Shard)?.SplitThatCreated(change.Shard) is { } split)
        {
            _lacking[change.Shard] = [.. split.Voters];
        }

        // Whatever it tells of the shard shows that it has it: one that died when its replica was just whole never tells that it was created.
        List<ReplicaLocation>? lacking = _lacking.GetValueOrDefault(change.Shard);
        lacking?.RemoveAll(voter => voter.Node == SimNode.IdOf(node));
        switch (change.Name)
        {
            case "membership-changed": lacking?.RemoveAll(voter => !Field(change, "voters").Split(',').Contains(voter.Replica.ToString())); break;
            case "shard-split" when Field(change, "state") == "done": Gave(change); break;
            case "shard-split" when Field(change, "state") == "trimmed": Trimmed(change); break;
            default: break;
        }
    }

    /// <inheritdoc/>
    public void QuorumLost()
    {
        _given.Clear();

        // The entries stay, or the next replica of a new shard would list its voters as lacking again.
        foreach (List<ReplicaLocation> voters in _lacking.Values) { voters.Clear(); }
    }

    private void Gave(NodeEvent change)
    {
        if (!_given.TryGetValue(change.Shard, out List<(int Slot, ulong Entry)>? given)) { _given[change.Shard] = given = []; }
        given.Add((int.Parse(Field(change, "slot"), CultureInfo.InvariantCulture), ulong.Parse(Field(change, "index"), CultureInfo.InvariantCulture)));
    }

    private void Trimmed(NodeEvent change)
    {
        var child = new ShardId(ulong.Parse(Field(change, "child"), CultureInfo.InvariantCulture));
        List<ReplicaLocation> lacking = _lacking.GetValueOrDefault(child, []);
        cluster.Demand(lacking.Count == 0, SimCheck.Protocol, $"{change.Shard} forgets what it gave to {child}, whose voters on {string.Join(", ", lacking.Select(static voter => voter.Node))} do not have it");
    }

    private static string Field(NodeEvent change, string name) =>
        change.Detail.Split(' ').First(part => part.StartsWith(name + "=", StringComparison.Ordinal))[(name.Length + 1)..];

    private void Changed(int node, ShardId shard, ReadOnlySpan<byte> key, ReadOnlySpan<byte> name)
    {
        if (!_given.TryGetValue(shard, out List<(int Slot, ulong Entry)>? given)) { return; }
        int slot = KeySlot.Of(key);
        LogIndex applying = _applying.GetValueOrDefault((node, shard));
        string what = System.Text.Encoding.ASCII.GetString(name);
        foreach ((int first, ulong entry) in given)
        {
            cluster.Demand(
                slot < first || applying.Value <= entry, SimCheck.Protocol,
                $"{shard} gave slot {slot} away at entry {entry}, and changes a key there at entry {applying}: {what}");
        }
    }

    private sealed class Listener(SlotInvariant watch, int node, ShardId shard, IChangeListener door) : IChangeListener
    {
        public bool IsListening => true;

        public bool IsMonitoring => door.IsMonitoring;

        public bool WantsNewKeys => door.WantsNewKeys;

        public void Deleted(ulong hash, LogIndex entry) => door.Deleted(hash, entry);

        public void DeletedAny(LogIndex entry) => door.DeletedAny(entry);

        public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name)
        {
            if (kind != EventKind.Miss) { watch.Changed(node, shard, key, name); }
            if (door.IsListening || kind is EventKind.Expired or EventKind.Evicted) { door.Changed(database, key, kind, name); }
        }

        public void Flushed(int database)
        {
            if (door.IsListening) { door.Flushed(database); }
        }

        public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded) => door.Published(channel, message, isSharded);

        public void Begins(ulong origin) => door.Begins(origin);

        public void Runs(int database, CommandSpec spec, Arguments words) => door.Runs(database, spec, words);

        public void Reaches(LogIndex entry, IStoreReader store) => door.Reaches(entry, store);

        public void Missed() => door.Missed();

        public void SkipEvents(bool skips) => door.SkipEvents(skips);

        public void SlotsFollow(ulong slots, ulong message) => door.SlotsFollow(slots, message);

        public void UsersChanged(ulong version, Func<string, AccessUser?> find) => door.UsersChanged(version, find);

        public void OutboxChanged(OutboxHead head) => door.OutboxChanged(head);

        public void Fills() => door.Fills();

        public void Renewed() => door.Renewed();

        public void Configured() => door.Configured();

        public void Denied(string user, IReadOnlyList<AccessDenial> denials) => door.Denied(user, denials);
    }
}
