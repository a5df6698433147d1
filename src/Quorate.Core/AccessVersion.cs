using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// Identifies the copy of the cluster's users and permissions that a keyspace has applied. Users are managed centrally,
/// and each keyspace receives a copy through its own log, so that it can authorize requests locally. Immutable.
/// </summary>
/// <param name="Sequence">The number of updates that the keyspace has applied.</param>
/// <param name="Digest">
/// A hash of the users and permissions in the last update, computed by the member that proposed the update.
/// </param>
/// <param name="IsLocked">
/// True if the last update enabled the cluster-wide lock, a setting that makes every keyspace reject anonymous clients.
/// </param>
public sealed record AccessVersion(ulong Sequence, UInt128 Digest, bool IsLocked)
{
    /// <summary>The version of a keyspace that has not received any users.</summary>
    public static AccessVersion None { get; } = new(0, 0, IsLocked: false);

    /// <summary>
    /// True if the keyspace requires authentication, because of the cluster-wide lock or the keyspace's own settings.
    /// <see cref="Write"/> does not encode this property.
    /// </summary>
    public bool RequiresLogin { get; init; }

    /// <summary>
    /// The users and permissions are divided into parts. This array holds the hash of each part, so that an update can
    /// omit unchanged parts.
    /// </summary>
    public ImmutableArray<ulong> PartHashes { get; init; } = [];

    /// <summary>Decodes the output of <see cref="Write"/>.</summary>
    public static AccessVersion Read(ref ByteReader reader)
    {
        var version = new AccessVersion(reader.VarUInt(), new UInt128(reader.U64(), reader.U64()), reader.Bool());
        ulong[] parts = new ulong[reader.ReadCount(reader.Remaining / sizeof(ulong))];
        for (int i = 0; i < parts.Length; i++) { parts[i] = reader.U64(); }
        return version with { PartHashes = [.. parts] };
    }

    /// <summary>
    /// Encodes the version as: sequence (varuint) | digest (two u64) | locked (u8) | number of part hashes (varuint) |
    /// part hashes (u64 each).
    /// </summary>
    public void Write(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.VarUInt(Sequence);
        writer.U64((ulong)(Digest >> 64));
        writer.U64((ulong)(Digest & ulong.MaxValue));
        writer.Bool(IsLocked);
        writer.VarUInt((ulong)PartHashes.Length);
        foreach (ulong part in PartHashes) { writer.U64(part); }
    }
}
