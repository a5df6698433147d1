using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>Identifies the copy of the cluster's users that a keyspace has applied. Immutable.</summary>
/// <param name="Sequence">The number of copies that the keyspace has applied.</param>
/// <param name="Digest">A hash of the last copy, which its sender computed.</param>
/// <param name="IsLocked">True if that copy closes the keyspace to anonymous clients.</param>
public sealed record AccessMark(ulong Sequence, UInt128 Digest, bool IsLocked)
{
    /// <summary>The mark of a keyspace that has no copy.</summary>
    public static AccessMark None { get; } = new(0, 0, IsLocked: false);

    /// <summary>True if authentication is enabled, by the lock or otherwise. It is neither stored nor sent.</summary>
    public bool RequiresLogin { get; init; }

    /// <summary>A hash of each part of the copy, so that the next sender can leave out the unchanged ones.</summary>
    public ImmutableArray<ulong> Parts { get; init; } = [];

    /// <summary>Decodes the output of <see cref="Write"/>.</summary>
    public static AccessMark Read(ref ByteReader reader)
    {
        var mark = new AccessMark(reader.VarUInt(), new UInt128(reader.U64(), reader.U64()), reader.Bool());
        ulong[] parts = new ulong[reader.Count(reader.Remaining / sizeof(ulong))];
        for (int i = 0; i < parts.Length; i++) { parts[i] = reader.U64(); }
        return mark with { Parts = [.. parts] };
    }

    /// <summary>Writes the mark: sequence varuint | digest, 2 u64 | locked u8 | n varuint, n u64.</summary>
    public void Write(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.VarUInt(Sequence);
        writer.U64((ulong)(Digest >> 64));
        writer.U64((ulong)(Digest & ulong.MaxValue));
        writer.Bool(IsLocked);
        writer.VarUInt((ulong)Parts.Length);
        foreach (ulong part in Parts) { writer.U64(part); }
    }
}
