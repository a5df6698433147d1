using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>How much a keyspace holds: the sum of its groups.</summary>
internal sealed class KeyspaceFigures
{
    private const int Databases = 16;

    /// <summary>Keys, and those of them with a deadline, by database.</summary>
    public (long Keys, long Expiring)[] ByDatabase { get; } = new (long, long)[Databases];

    /// <summary>Bytes, as the limit of a cache counts them. Of others 0.</summary>
    public long Used { get; private set; }

    /// <summary>Writes them for another member: for each database keys varuint | with a deadline varuint; then bytes varuint.</summary>
    public void Write(ByteWriter to)
    {
        foreach ((long keys, long expiring) in ByDatabase)
        {
            to.VarUInt((ulong)keys);
            to.VarUInt((ulong)expiring);
        }

        to.VarUInt((ulong)Used);
    }

    /// <summary>Adds what <see cref="Write"/> has written.</summary>
    public void Add(ReadOnlySpan<byte> written)
    {
        var reader = new ByteReader(written);
        for (int i = 0; i < Databases; i++) { ByDatabase[i] = (ByDatabase[i].Keys + (long)reader.VarUInt(), ByDatabase[i].Expiring + (long)reader.VarUInt()); }
        Used += (long)reader.VarUInt();
    }

    /// <summary>Adds what a group holds.</summary>
    public void Add(StructureReader group)
    {
        for (int i = 0; i < Databases; i++)
        {
            (long keys, long expiring) = group.CountOf(i);
            ByDatabase[i] = (ByDatabase[i].Keys + keys, ByDatabase[i].Expiring + expiring);
        }

        Used += MemoryLimit.Read(group.Store)?.Used ?? 0;
    }
}
