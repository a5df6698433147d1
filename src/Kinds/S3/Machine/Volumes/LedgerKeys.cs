using System.Buffers.Binary;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>The keys of a ledger's rows. DESIGN.md lists their values.</summary>
internal static class LedgerKeys
{
    public const byte Head = 0x10;
    public const byte Chunks = 0x11;
    public const byte Sets = 0x12;
    public const byte Changes = 0x13;
    public const byte Tombstones = 0x14;

    public static ReadOnlySpan<byte> Chunk(ChunkId id)
    {
        ByteWriter key = Begin(Chunks);
        id.Write(key);
        return key.Written;
    }

    public static ReadOnlySpan<byte> Set(HolderSet set)
    {
        ByteWriter key = Begin(Sets);
        set.Write(key);
        return key.Written;
    }

    public static ReadOnlySpan<byte> Change(long sequence)
    {
        ByteWriter key = Begin(Changes);
        key.U16((ushort)(sequence % LedgerQueries.KeptChanges));
        return key.Written;
    }

    /// <summary>The key of a tombstone or, without an id, the lower bound of an epoch's tombstones.</summary>
    public static ReadOnlySpan<byte> Tombstone(uint epoch, ChunkId? id)
    {
        ByteWriter key = Begin(Tombstones);
        BinaryPrimitives.WriteUInt32BigEndian(key.Reserve(sizeof(uint)), epoch);
        id?.Write(key);
        return key.Written;
    }

    private static ByteWriter Begin(byte table)
    {
        var key = new ByteWriter(32);
        key.U8(table);
        return key;
    }
}
