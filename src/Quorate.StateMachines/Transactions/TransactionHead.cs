using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>What a closed gate refuses. Each level includes the lower ones. The numbers are stored.</summary>
public enum GateLevel : byte
{
    /// <summary>Prepare, so that the shard's locks drain.</summary>
    Prepare = 1,

    /// <summary>Decide too, so that the shard's commit records drain.</summary>
    Decide = 2,

    /// <summary>The leader also holds plain writes back, so that a backup finds the shard at rest.</summary>
    Write = 3,
}

/// <summary>A closed gate.</summary>
/// <param name="Owner">Names the operation that closed it.</param>
/// <param name="Level">What it refuses.</param>
/// <param name="Age">Transactions of this age and older ones pass. 0 lets none pass.</param>
/// <param name="Until">When it opens, by the shard's clock; <see cref="long.MaxValue"/> if it is permanent.</param>
public readonly record struct Gate(ulong Owner, GateLevel Level, ulong Age, long Until)
{
    /// <summary>The owner of the one gate that starving requests and splits share.</summary>
    public const ulong DrainOwner = 0;

    /// <summary>
    /// For <see cref="GateLevel.Write"/>: the last entry that closed the gate or passed it. For the gate of
    /// <see cref="DrainOwner"/>: the first entry that renewed a reservation behind it, or 0.
    /// </summary>
    public LogIndex ChangedIn { get; init; }

    /// <summary>True if it only drains the locks for a starving request or a split.</summary>
    internal bool IsDrain => Owner == DrainOwner && Level == GateLevel.Prepare;
}

/// <summary>The row that summarizes a shard's transactions. A shard without any has no such row.</summary>
/// <param name="Records">The number of commit records.</param>
/// <param name="ReviewedAt">See <see cref="TransactionCounts.AgesCheckedAt"/>.</param>
/// <param name="Gates">The closed gates.</param>
public sealed record TransactionHead(long Records, long ReviewedAt, ImmutableArray<Gate> Gates)
{
    internal static readonly TransactionHead Empty = new(0, 0, []);

    /// <summary>Reads the row.</summary>
    public static TransactionHead Read(IStoreReader store)
    {
        if (!store.TryGet(TransactionRows.Head, out ReadOnlySpan<byte> row)) { return Empty; }
        ByteReader reader = TransactionRows.Open(row);
        return new(reader.VarInt(), reader.VarInt(), TransactionCodec.List(
            ref reader, static (ref from) => new Gate(from.U64(), (GateLevel)from.U8(), from.U64(), from.VarInt())
            {
                ChangedIn = new(from.VarUInt()),
            }));
    }

    internal void Write(IStoreWriter store)
    {
        ByteWriter row = TransactionRows.NewValue();
        row.VarInt(Records);
        row.VarInt(ReviewedAt);
        TransactionCodec.List(row, Gates, static (gate, to) =>
        {
            to.U64(gate.Owner);
            to.U8((byte)gate.Level);
            to.U64(gate.Age);
            to.VarInt(gate.Until);
            to.VarUInt(gate.ChangedIn.Value);
        });
        store.Put(TransactionRows.Head, row.Written);
    }
}
