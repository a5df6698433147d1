using System.Buffers.Binary;

namespace Quorate.Simulation;

/// <summary>
/// Inspects every write to an encrypted disk, synced or not. No write may contain <see cref="Mark"/>, and no nonce may
/// occur twice, under any key. It parses the formats itself, so it sees the nonces that are really stored.
/// </summary>
internal sealed class CiphertextInvariant(SimCluster cluster, int node)
{
    private const int PageBytes = 4096;
    private const int NonceBytes = 12;
    private const int KeyReferenceBytes = 36;

    private readonly HashSet<(ulong, uint)> _nonces = [];

    /// <summary>What clients put into their keys and values.</summary>
    public static ReadOnlySpan<byte> Mark => "top-secret"u8;

    /// <summary>The mark in an object's key, as the index stores it: with 1 added to each byte.</summary>
    public static ReadOnlySpan<byte> StoredMark => "upq.tfdsfu"u8;

    /// <summary>Checks a write that is about to reach the disk.</summary>
    public void Writes(string path, long offset, ReadOnlySpan<byte> bytes)
    {
        cluster.Demand(
            bytes.IndexOf(Mark) < 0 && bytes.IndexOf(StoredMark) < 0, SimCheck.Invariants,
            $"member {node + 1} writes plaintext to {path} at {offset}");
        string name = path[(path.LastIndexOf('/') + 1)..];
        int header = offset == 0 ? PageBytes : 0;
        if (name.EndsWith(".wal", StringComparison.Ordinal))
        {
            if (bytes.StartsWith("QWAL"u8)) { Add(path, bytes[(76 + KeyReferenceBytes)..]); }
        }
        else if (name.StartsWith("MANIFEST", StringComparison.Ordinal))
        {
            Add(path, bytes[(header + 8 + KeyReferenceBytes)..]);
        }
        else if (!name.EndsWith(".tmp", StringComparison.Ordinal))
        {
            cluster.Demand(
                offset == 0 ? bytes.StartsWith("QRLMENC1"u8) : offset % PageBytes == 0, SimCheck.Invariants,
                $"member {node + 1} writes no encrypted pages to {path} at {offset}");
            int page = path.Contains("/chunks/", StringComparison.Ordinal) ? 4 * PageBytes : PageBytes;
            for (int at = header; at < bytes.Length; at += page) { Add(path, bytes[at..]); }
        }
    }

    private void Add(string path, ReadOnlySpan<byte> nonce)
    {
        bool isNew = _nonces.Add(
            (BinaryPrimitives.ReadUInt64LittleEndian(nonce), BinaryPrimitives.ReadUInt32LittleEndian(nonce[8..])));
        cluster.Demand(
            isNew, SimCheck.Invariants,
            $"member {node + 1} repeats the nonce {Convert.ToHexString(nonce[..NonceBytes])} in {path}");
    }
}
