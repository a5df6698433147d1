using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// A bit flips in the file of a live chunk, or the file is truncated or disappears. This strikes any node, but only a
/// chunk that has its full redundancy, and never more of its files than that redundancy can replace.
/// </summary>
internal sealed record ChunkRot : SimFault
{
    /// <summary>The mean time between two strikes.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    public override ImmutableArray<string> Rows => ["D9", "D12"];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, Interval, end, () =>
        {
            SimChunk[] live = [.. cluster.Invariants.OfType<ChunkInvariant>().SelectMany(static one => one.Live)];
            if (live.Length == 0) { return; }
            SimChunk chunk = live[random.Below(live.Length)];
            ErasureScheme code = chunk.Shape.Erasure;
            (int full, int spare) = code.IsNone ? (3, 1) : (code.Fragments, code.Parity);
            if (chunk.Damaged.Count == spare || chunk.CountOn(cluster.Nodes) + chunk.Damaged.Count < full) { return; }
            SimNode[] holders = [.. cluster.Nodes.Where(node => chunk.FragmentOn(node) is not null)];
            Damage(cluster, random, holders[random.Below(holders.Length)], chunk);
        });

    private static void Damage(SimCluster cluster, Prng random, SimNode node, SimChunk chunk)
    {
        byte[] bytes = node.Disk.ReadAll(chunk.Path);
        bool isFlip = random.Chance(1, 2);
        if (isFlip) { node.Disk.FlipBit(chunk.Path, random.Below(bytes.Length * 8)); }
        else if (random.Chance(1, 2)) { node.Disk.Put(chunk.Path, bytes.AsSpan(0, random.Below(bytes.Length))); }
        else { node.Disk.LoseFile(chunk.Path); }
        chunk.Damaged.Add(node);
        cluster.Note(node.Index, $"{chunk} is damaged");
        cluster.Strike(isFlip ? "D9" : "D12", "chunk-damaged", node.Index);
    }
}
