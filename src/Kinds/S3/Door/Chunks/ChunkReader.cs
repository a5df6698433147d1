using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>Reads the fragments of one chunk from any replicas that can supply them. One read at a time.</summary>
internal sealed class ChunkReader
{
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(200);

    private readonly ChunkServiceOptions _options;
    private readonly ChunkClient _client;
    private readonly KeyspaceVolume _volume;
    private readonly ChunkId _id;
    private readonly uint _crc;
    private readonly List<Source> _sources = [];

    /// <summary>Prepares to read a chunk. Its checksum matters only in a replicated volume.</summary>
    public ChunkReader(
        ChunkServiceOptions options, ChunkClient client, KeyspaceVolume volume, BodyId body, ChunkRef chunk)
    {
        (_options, _client, _volume, _id, _crc) = (options, client, volume, new(body, chunk.Number), chunk.Crc);
        FragmentLength = ReedSolomon.FragmentLength(volume.Erasure, chunk.Length);
    }

    /// <summary>The length of each fragment. A replicated chunk is its own fragment 0.</summary>
    public int FragmentLength { get; }

    /// <summary>The members that have been silent, which are asked last. The chunks of a download share it.</summary>
    public HashSet<NodeId> Silent { get; init; } = [];

    /// <summary>True if the damage of this member's own file is known already.</summary>
    public bool IsRepair { get; init; }

    /// <summary>Returns at least one verified block of a fragment, or null if no replicas can supply it.</summary>
    /// <param name="fragment">The fragment.</param>
    /// <param name="offset">The start of a block in it.</param>
    /// <param name="count">The number of bytes that the caller can use.</param>
    public async Task<Window?> ReadAsync(int fragment, int offset, int count)
    {
        var request = new ChunkRequest(
            ChunkOperation.Read, _volume.Shard, _id, offset, ChunkHeader.BlocksOf(count) * ChunkHeader.BlockBytes);
        Window? window = _sources.Count > 0 ? await GatherAsync(request, fragment).ConfigureAwait(false) : null;

        // The volume may have moved since the last block.
        return window is null && FindSources() ? await GatherAsync(request, fragment).ConfigureAwait(false) : window;
    }

    // Returns true if the map names members that were not known yet.
    private bool FindSources()
    {
        int known = _sources.Count;
        ShardPlacements? map = _options.Volumes.PlacementsOf(_volume.Shard);
        List<NodeId> voters = VolumeLayout.VotersOf(_volume, map);
        NodeId self = _options.Node.Node;
        foreach (NodeId member in map?.Desired.Concat(map.Members).Select(static replica => replica.Node) ?? [])
        {
            if (_sources.Exists(source => source.Member == member)) { continue; }
            int position = voters.IndexOf(member);
            int turn = position < 0 ? int.MaxValue : VolumeLayout.FragmentAt(position, _id, voters.Count);
            bool isNear = _options.Volumes.ZoneOf(member) == _options.Volumes.ZoneOf(self);
            _sources.Add(new(member, member == self ? 0 : isNear ? 1 : 2, turn)
            {
                Fragment = _volume.Erasure.IsNone ? 0 : turn,
            });
        }

        return _sources.Count > known;
    }

    // Asks the likely holder. If that fails or is silent, asks as many others as a decode needs, which is one for a
    // replicated chunk. A silent member's answer still counts if it arrives first.
    private async ValueTask<Window?> GatherAsync(ChunkRequest request, int fragment)
    {
        var untried = new Queue<Source>(_sources.OrderBy(source => (
            source.HasFailed || Silent.Contains(source.Member) || !_options.Node.IsConnectedTo(source.Member),
            source.Fragment != fragment, source.Distance, source.Turn)));
        List<(Source Source, Task<Window?> Read)> pending = [];
        List<Window> others = [];
        int needed = Math.Max(1, _volume.Erasure.Data);
        int overdue = 0; // The silent reads, which are the first of those pending.
        try
        {
            for (int wanted = untried.Peek().Fragment == fragment ? 1 : needed; others.Count < needed; wanted = needed)
            {
                while (others.Count + pending.Count - overdue < wanted && untried.TryDequeue(out Source? next))
                {
                    pending.Add((next, _client.ReadAsync(next.Member, request, IsRepair)));
                }

                if (pending.Count == 0) { return null; }
                Task any = pending.Count == 1 ? pending[0].Read : Task.WhenAny(pending.Select(static one => one.Read));
                TimeSpan wait = untried.Count > 0 ? Silence : ChunkConnection.RequestTimeout;
                if (!await any.EndsWithinAsync(wait, _options.Scheduler).ConfigureAwait(false))
                {
                    if (untried.Count == 0) { return null; }
                    Silent.UnionWith(pending.Select(static one => one.Source.Member));
                    overdue = pending.Count;
                    continue;
                }

                int done = pending.FindIndex(static one => one.Read.IsCompleted);
                (Source source, Task<Window?> read) = pending[done];
                pending.RemoveAt(done);
                if (done < overdue) { overdue--; }
                if (Accept(source, await read.ConfigureAwait(false), others) is not { } window) { continue; }
                if (source.Fragment == fragment) { return window; }
                others.Add(window);
            }

            return Decode(others, fragment);
        }
        finally
        {
            others.ForEach(static window => window.Dispose());
            pending.ForEach(one => _options.Detach(Window.DiscardAsync(one.Read)));
        }
    }

    // Notes what a member has answered. Returns the window if it is useful, and otherwise disposes of it.
    private Window? Accept(Source source, Window? window, List<Window> others)
    {
        ErasureScheme scheme = _volume.Erasure;
        source.HasFailed = true;
        if (window?.Header is { } header && header.Length == FragmentLength
            && (scheme.IsNone ? header.Fragment == 0 && header.Crc == _crc : header.Fragment < scheme.Fragments))
        {
            (source.HasFailed, source.Fragment) = (false, header.Fragment);
            Silent.Remove(source.Member);
            if (!others.Exists(other => other.Header!.Fragment == header.Fragment)) { return window; }
        }

        window?.Dispose();
        return null;
    }

    private Window Decode(List<Window> known, int fragment)
    {
        int count = known.Min(static window => window.Bytes.Count);
        int[] fragments = [.. known.Select(static window => window.Header!.Fragment)];
        byte[] factors = ReedSolomon.Solve(_volume.Erasure, fragments, fragment);
        Window result = _client.Windows.Rent(count);
        result.Bytes = result.Bytes[..Math.Min(count, result.Bytes.Count)];
        result.Bytes.AsSpan().Clear();
        for (int i = 0; i < known.Count; i++)
        {
            GaloisField.MultiplyAdd(factors[i], known[i].Bytes[..result.Bytes.Count], result.Bytes);
        }

        return result;
    }

    // The distance is 0 for this member and 1 for its zone. The turn spreads the reads among equally near members.
    private sealed record Source(NodeId Member, int Distance, int Turn)
    {
        public int Fragment { get; set; }

        public bool HasFailed { get; set; }
    }
}
