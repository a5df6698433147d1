using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>A replica's statement that it has synced a chunk's file and the name of that file.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="Epoch">The volume's epoch, as in the file's header.</param>
/// <param name="Fragment">The fragment's number; 0 for a whole copy.</param>
public readonly record struct Receipt(ReplicaId Replica, uint Epoch, int Fragment = 0)
{
    internal static Receipt Read(ref ByteReader reader) => new(new(reader.VarUInt()), reader.U32(), reader.U8());

    internal void Write(ByteWriter writer)
    {
        writer.VarUInt(Replica.Value);
        writer.U32(Epoch);
        writer.U8((byte)Fragment);
    }
}

/// <summary>The reply to a ledger command, in one byte. The numbers never change.</summary>
public enum LedgerStatus : byte
{
    /// <summary>The command cannot be read.</summary>
    Malformed = 0,

    /// <summary>The command took effect, now or earlier.</summary>
    Done = 1,

    /// <summary>Too few of the receipts are from voters.</summary>
    TooFewReceipts = 2,

    /// <summary>A receipt that is needed is from before the previous epoch.</summary>
    TooOld = 3,

    /// <summary>The chunk was dropped.</summary>
    Dropped = 4,

    /// <summary>The ledger has other bytes under this id.</summary>
    Conflict = 5,

    /// <summary>The epoch has not lasted long enough.</summary>
    TooEarly = 6,
}

/// <summary>The first byte of a ledger command. The numbers never change.</summary>
internal enum LedgerOperation : byte
{
    Add = 2,
    Has = 3,
    Lost = 4,
    Drop = 5,
    Adopt = 6,
    RaiseEpoch = 7,
    Reinstate = 8,
}

/// <summary>Encodes the commands of a volume. Each may be repeated.</summary>
public static class LedgerCommands
{
    /// <summary>The maximum number of chunks in one command, which keeps it below 32 KiB.</summary>
    public const int MaxBatch = 1024;

    /// <summary>Records a new chunk. It needs receipts from a majority of the voters, or for all fragments.</summary>
    public static ReadOnlyMemory<byte> Add(ChunkId id, ChunkShape shape, IReadOnlyCollection<Receipt> receipts)
    {
        ByteWriter command = Begin(LedgerOperation.Add);
        id.Write(command);
        shape.Write(command);
        ListCodec.Write(command, receipts, static (receipt, to) => receipt.Write(to));
        return command.WrittenMemory;
    }

    /// <summary>Records that a replica has checked and synced files of chunks that the ledger lists.</summary>
    public static ReadOnlyMemory<byte> Has(ReplicaId replica, IReadOnlyCollection<(ChunkId Id, int Fragment)> files)
    {
        ByteWriter command = Begin(LedgerOperation.Has);
        command.VarUInt(replica.Value);
        ListCodec.Write(command, files, static (file, to) =>
        {
            file.Id.Write(to);
            to.U8((byte)file.Fragment);
        });
        return command.WrittenMemory;
    }

    /// <summary>Records that a replica's files of some chunks are missing or damaged.</summary>
    public static ReadOnlyMemory<byte> Lost(ReplicaId replica, IReadOnlyCollection<ChunkId> ids)
    {
        ByteWriter command = Begin(LedgerOperation.Lost);
        command.VarUInt(replica.Value);
        ListCodec.WriteIds(command, ids);
        return command.WrittenMemory;
    }

    /// <summary>Deletes chunks for good, whether or not they were added.</summary>
    public static ReadOnlyMemory<byte> Drop(IReadOnlyCollection<ChunkId> ids)
    {
        ByteWriter command = Begin(LedgerOperation.Drop);
        ListCodec.WriteIds(command, ids);
        return command.WrittenMemory;
    }

    /// <summary>Records a chunk that the index lists, after a recovery has taken its row from the ledger.</summary>
    /// <param name="id">The chunk.</param>
    /// <param name="shape">What the index says about it.</param>
    /// <param name="receipt">Has the ledger's epoch from before the index was asked.</param>
    public static ReadOnlyMemory<byte> Adopt(ChunkId id, ChunkShape shape, Receipt receipt)
    {
        ByteWriter command = Begin(LedgerOperation.Adopt);
        id.Write(command);
        shape.Write(command);
        receipt.Write(command);
        return command.WrittenMemory;
    }

    /// <summary>
    /// Gives rows back to chunks that the index lists after a recovery, even if they were dropped or have no holders.
    /// It needs <see cref="FeatureLevel.VolumeRecovery"/>.
    /// </summary>
    public static ReadOnlyMemory<byte> Reinstate(IReadOnlyCollection<LedgerRow> rows)
    {
        ByteWriter command = Begin(LedgerOperation.Reinstate);
        ListCodec.Write(command, rows, static (row, to) => row.Write(to));
        return command.WrittenMemory;
    }

    /// <summary>Ends an epoch, if it is the current one and has lasted long enough by the shard's clock.</summary>
    public static ReadOnlyMemory<byte> RaiseEpoch(uint from, TimeSpan minLength)
    {
        ByteWriter command = Begin(LedgerOperation.RaiseEpoch);
        command.U32(from);
        command.VarInt(minLength.Ticks / TimeSpan.TicksPerMillisecond);
        return command.WrittenMemory;
    }

    private static ByteWriter Begin(LedgerOperation operation)
    {
        var command = new ByteWriter(128);
        command.U8((byte)operation);
        return command;
    }
}
