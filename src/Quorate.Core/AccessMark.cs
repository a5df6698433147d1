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

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static AccessMark Read(ref ByteReader reader) =>
        new(reader.VarUInt(), new UInt128(reader.U64(), reader.U64()), reader.Bool());

    /// <summary>Writes the mark: sequence varuint | digest, 2 u64 | locked u8.</summary>
    public void Write(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.VarUInt(Sequence);
        writer.U64((ulong)(Digest >> 64));
        writer.U64((ulong)(Digest & ulong.MaxValue));
        writer.Bool(IsLocked);
    }
}
