using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>A chunk that a ledger has listed. Its files are read from what the simulated disks have synced.</summary>
internal sealed class SimChunk(ShardId volume, ChunkId id, ChunkShape shape)
{
    public ShardId Volume => volume;

    public ChunkId Id => id;

    public ChunkShape Shape => shape;

    /// <summary>The path of its file on any node.</summary>
    public string Path { get; } = ChunkFile.PathOf(DirectoryOf(volume), id);

    /// <summary>The number of copies or distinct fragments that a read needs.</summary>
    public int Needed => Math.Max(1, shape.Erasure.Data);

    /// <summary>The nodes on which a fault has destroyed its file, once for each time.</summary>
    public List<SimNode> Damaged { get; } = [];

    /// <summary>True while the newest state of the index lists it.</summary>
    public bool IsLive { get; set; }

    /// <summary>True once the index has released it.</summary>
    public bool IsReleased { get; set; }

    /// <summary>True if the newest state of its ledger no longer lists it.</summary>
    public bool IsDropped { get; set; }

    public static string DirectoryOf(ShardId volume) => $"shards/{volume.Value}/chunks";

    /// <summary>The number of intact copies or distinct fragments that any power cut leaves on these nodes.</summary>
    public int CountOn(IEnumerable<SimNode> nodes)
    {
        IEnumerable<int> fragments = nodes.Select(FragmentOn).OfType<int>();
        return (shape.Erasure.IsNone ? fragments : fragments.Distinct()).Count();
    }

    /// <summary>The intact fragment that a node has synced, which is 0 for a whole copy, or null.</summary>
    public int? FragmentOn(SimNode node) => FragmentIn(node.Plaintext(node.Disk.ReadSynced(Path)));

    public int? FragmentIn(ReadOnlySpan<byte> file)
    {
        if (ChunkHeader.Read(file) is not { } header || header.Id != id) { return null; }
        uint crc = shape.Erasure.IsNone ? shape.Crc
            : shape.FragmentCrcs.IsEmpty ? header.Crc : shape.FragmentCrcs[header.Fragment];
        return Crc32C.Compute(file[header.Bytes..]) == crc ? header.Fragment : null;
    }

    public override string ToString() => $"chunk {id} of {volume}";
}
