using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// Follows the newest state of the index and of each ledger, on whichever node applies it first. It compares them with
/// each other and with what the disks have synced. DESIGN.md lists the rules.
/// </summary>
internal sealed class ChunkInvariant(SimCluster cluster, ShardId indexShard) : IKindInvariant
{
    // Counting references reads the whole index, and a wrong count lasts.
    private const int ChangesBetweenCounts = 8;

    private readonly OrderedDictionary<ChunkId, SimChunk> _chunks = [];
    private readonly Dictionary<ShardId, Progress> _shards = [];
    private readonly HashSet<(int Node, ShardId Shard)> _removedBeforeLoss = [];
    private HashSet<ChunkId> _trash = [];
    private bool _isQuorumLost;

    /// <summary>Counts the new states of the index and the ledgers.</summary>
    public long Changes { get; private set; }

    /// <summary>The chunks that the index lists, including those in their grace period.</summary>
    public IEnumerable<SimChunk> Live => _chunks.Values.Where(static chunk => chunk.IsLive);

    private bool HasLostWrites => cluster.Recovery is { HasLostWrites: true };

    // The newest state of some shard is unknown while it is only in a corrupt table.
    private bool KnowsAll => _shards.Values.All(static shard => shard.Read >= shard.Unreadable);

    public static IEnumerable<ChunkId> IdsOf(IEnumerable<StoredBody> bodies) =>
        bodies.SelectMany(static body => body.Chunks.Select(chunk => new ChunkId(body.Id, chunk.Number)));

    public SimChunk? Find(ChunkId id) => _chunks.GetValueOrDefault(id);

    /// <summary>Starts to check the keyspace.</summary>
    public void Watch()
    {
        cluster.AddInvariant(this);
        foreach (SimNode node in cluster.Nodes)
        {
            node.OnPublished(shard => node.Later(0, () => Read(node, shard)));
            node.Disk.Unlinking += path => Unlinks(node, path);
            node.Disk.Renaming += (from, to) => Renames(node, from, to);
        }
    }

    public void Applies(int node, ShardId shard, LogIndex index)
    {
    }

    public void Heard(int node, NodeEvent change)
    {
        if (change.Name == "shard-forced" && HasLostWrites) { Forget(change.Shard); }
        if (change.Name == "replica-removed" && !_isQuorumLost) { _removedBeforeLoss.Add((node, change.Shard)); }
        if (change.Name == "replica-created") { _removedBeforeLoss.Remove((node, change.Shard)); }
        if (change.Name != "membership-changed") { return; }
        string voters = change.Detail.Split("voters=")[1].Split(' ')[0];
        Progress shard = ProgressOf(change.Shard);
        shard.FewestVoters = Math.Min(shard.FewestVoters, voters.Split(',').Length);
    }

    public void QuorumLost()
    {
        _isQuorumLost = true;
        if (!HasLostWrites) { return; }
        foreach (ShardId shard in _shards.Keys) { Forget(shard); }
    }

    public bool IsHeldBy(SimNode[] survivors)
    {
        // A file that no ledger lists yet may belong to an upload that will still be committed.
        bool hasUnlisted = cluster.Nodes.Except(survivors).Where(static node => !node.IsLost).Any(node =>
            node.Disk.Files().Any(path => IdIn(path) is { } id && Find(id) is null &&
                survivors.All(other => other.Disk.ReadSynced(path) is null)));
        return !hasUnlisted && _chunks.Values.All(chunk => chunk.IsDropped || chunk.Needed <= chunk.CountOn(
            survivors.Where(node => !_removedBeforeLoss.Contains((node.Index, chunk.Volume)))));
    }

    private static ChunkId? IdIn(string path) => ChunkFile.ParseName(path[(path.LastIndexOf('/') + 1)..]);

    private Progress ProgressOf(ShardId shard) => _shards.GetValueOrDefault(shard) ?? (_shards[shard] = new());

    // The shard may continue from an older state.
    private void Forget(ShardId shard)
    {
        ProgressOf(shard).Read = LogIndex.Zero;
        if (shard != indexShard) { return; }
        foreach (SimChunk chunk in _chunks.Values) { chunk.IsLive = false; }
    }

    private void Read(SimNode node, ShardId shard)
    {
        if (node is not { IsGivenUp: false, Core: { } core }) { return; }
        KeyspaceVolume? volume = core.Keyspaces.Find(indexShard)?.VolumeOf(shard);
        if (volume is null && shard != indexShard) { return; }
        Progress progress = ProgressOf(shard);
        using IDisposable aside = node.Disk.SuspendFaults();
        using IReadView? view = core.OpenLocalView(shard);
        if (view is null || view.AppliedIndex <= progress.Read) { return; }
        Changes++;
        try
        {
            if (volume is null) { ReadIndex(view, progress); }
            else { ReadLedger(view, volume, core.StatusOf(shard)!); }
            progress.Read = view.AppliedIndex;
        }
        catch (CorruptFileException) when (node.IsDamaged)
        {
            progress.Unreadable = LogIndex.Max(progress.Unreadable, view.AppliedIndex);
        }
    }

    private void ReadIndex(IReadView view, Progress progress)
    {
        HashSet<ChunkId> listed = [.. IdsOf(BodyQueries.Bodies(view))];
        HashSet<ChunkId> trash = [.. IdsOf(BodyQueries.Trash(view))];
        foreach (SimChunk chunk in Live.Where(chunk => !listed.Contains(chunk.Id)))
        {
            (chunk.IsLive, chunk.IsReleased) = (false, true);
        }

        bool isStrict = KnowsAll && !HasLostWrites;
        foreach (ChunkId id in listed)
        {
            SimChunk? chunk = Find(id);
            bool isStored = chunk is { IsDropped: false, IsReleased: false };
            cluster.Demand(isStored || !isStrict, SimCheck.Protocol, $"the index lists chunk {id}, which is dropped");
            if (chunk is not { IsLive: false, IsReleased: false }) { continue; }
            chunk.IsLive = true;
            if (!isStrict) { continue; }
            cluster.Demand(progress.Admits(id.Body.Epoch), SimCheck.Protocol, $"{chunk} was garbage, and is listed");
            DemandSynced(chunk, cluster.Nodes, "is acknowledged");
        }

        foreach (ChunkId id in isStrict ? _trash.Except(trash) : [])
        {
            cluster.Demand(
                Find(id)?.IsDropped != false, SimCheck.Protocol, $"chunk {id} leaves the trash before it is dropped");
        }

        (_trash, progress.Epoch) = (trash, BodyQueries.Epoch(view));
        if (Changes % ChangesBetweenCounts == 0 && ReferenceCounts.FindProblem(view) is { } problem)
        {
            cluster.Demand(false, SimCheck.States, problem);
        }
    }

    private void ReadLedger(IReadView view, KeyspaceVolume volume, ShardStatus status)
    {
        Progress progress = ProgressOf(volume.Shard);
        progress.FewestVoters = Math.Min(progress.FewestVoters, volume.Voters.Length);

        // A replica that is cut off does not learn of its removal.
        NodeId[] members = [.. status.Members.Select(static member => member.Node)];
        NodeId[] gone = _isQuorumLost ? [] : [.. progress.Members.Except(members)];
        _removedBeforeLoss.UnionWith(
            cluster.Nodes.Where(node => gone.Contains(node.Id)).Select(node => (node.Index, volume.Shard)));
        progress.Members = members;

        // The entries since the last state may have changed the voters.
        NodeId[] voters = [.. members.Except(status.Learners)];
        NodeId[] counted = [.. voters, .. progress.Voters];
        HashSet<ChunkId> rows = [];
        foreach (LedgerRow row in LedgerQueries.Rows(view))
        {
            rows.Add(row.Id);
            if (_chunks.ContainsKey(row.Id)) { continue; }
            SimChunk chunk = _chunks[row.Id] = new(volume.Shard, row.Id, row.Shape);
            if (_isQuorumLost) { continue; }
            IEnumerable<SimNode> holders = cluster.Nodes.Where(node => counted.Contains(node.Id) &&
                ChunkHeader.Read(node.Plaintext(node.Disk.ReadSynced(chunk.Path))) is { } file &&
                progress.Admits(file.Epoch));
            DemandSynced(chunk, holders, "is added to the ledger");
        }

        (progress.Voters, progress.Epoch) = (voters, LedgerQueries.Head(view).Epoch);
        foreach (SimChunk chunk in _chunks.Values.Where(chunk => chunk.Volume == volume.Shard))
        {
            chunk.IsDropped = !rows.Contains(chunk.Id);
            bool isWrong = chunk is { IsDropped: true, IsLive: true } && KnowsAll && !HasLostWrites;
            cluster.Demand(!isWrong, SimCheck.Protocol, $"{chunk} is dropped, although the index lists it");
        }
    }

    // Only a file whose write has failed may go. Even a damaged one stays until a good one replaces it.
    private void Unlinks(SimNode node, string path)
    {
        if (IdIn(path) is not { } id || Find(id) is not { IsLive: true } chunk || chunk.Path != path) { return; }
        bool isNeeded = chunk.FragmentOn(node) is not null || chunk.Damaged.Contains(node);
        cluster.Demand(
            !isNeeded || !KnowsAll || node.IsGivenUp, SimCheck.Protocol, $"{node.Id} unlinks the live {chunk}");
    }

    private void Renames(SimNode node, string from, string to)
    {
        if (IdIn(to) is { } id && Find(id) is { } repaired)
        {
            bool isIntact = repaired.FragmentIn(node.Plaintext(node.Disk.ReadAll(from))) is not null;
            cluster.Demand(isIntact, SimCheck.Protocol, $"{node.Id} repairs {repaired} with wrong bytes");
        }

        // A node begins to delete a replica by renaming its directory.
        if (node.IsGivenUp || !KnowsAll) { return; }
        string directory = from + "/";
        foreach (SimChunk chunk in Live.Where(chunk => chunk.Path.StartsWith(directory, StringComparison.Ordinal)))
        {
            if (chunk.FragmentOn(node) is null) { continue; }

            // A replica may have handed its files over to members that were lost before it was deleted.
            bool countsLost = _removedBeforeLoss.Contains((node.Index, chunk.Volume));
            IEnumerable<SimNode> others = cluster.Nodes.Where(one => one != node && (countsLost || !one.IsGivenUp));
            DemandSynced(chunk, others, $"loses its replica on {node.Id}");
        }
    }

    // Files that faults have destroyed count as present. Those on dead machines are still on their disks.
    private void DemandSynced(SimChunk chunk, IEnumerable<SimNode> nodes, string what)
    {
        int voters = ProgressOf(chunk.Volume).FewestVoters;
        ErasureScheme code = chunk.Shape.Erasure;
        int required = _isQuorumLost ? chunk.Needed : code.IsNone ? (voters / 2) + 1 : Math.Min(voters, code.Fragments);
        required -= chunk.Damaged.Count + cluster.Nodes.Count(static node => node.HasDamagedLog);
        int count = chunk.CountOn(nodes);
        cluster.Demand(count >= required, SimCheck.Protocol, $"{chunk} {what} with {count} of {required} files synced");
    }

    private sealed class Progress
    {
        public LogIndex Read { get; set; }

        public LogIndex Unreadable { get; set; }

        public NodeId[] Members { get; set; } = [];

        public NodeId[] Voters { get; set; } = [];

        public int FewestVoters { get; set; } = int.MaxValue;

        public uint Epoch { get; set; }

        /// <summary>False if the last state allowed an unlisted chunk of this epoch to be deleted.</summary>
        public bool Admits(uint epoch) => epoch + 1 >= Epoch;
    }
}
