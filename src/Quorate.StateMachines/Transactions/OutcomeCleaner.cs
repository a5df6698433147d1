using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>Deletes the expired <see cref="ClientOutcomes"/> that no later transaction has deleted.</summary>
/// <remarks>
/// It visits areas of rows: the outcomes of a kind without slots, the claims, and the outcomes of each slot. A
/// position is <c>area varuint | id</c>.
/// </remarks>
internal sealed class OutcomeCleaner
{
    private const int FirstSlotArea = 2;
    private const int AreasPerStep = 256;
    private const int RowsPerStep = 2000;

    private Func<int, byte[]>? _prefixOfSlot;

    public OutcomeCleaner() => Cleanup = new(TransactionLimits.ClientIdMilliseconds, Step);

    public Cleanup Cleanup { get; }

    private int Areas => FirstSlotArea + (_prefixOfSlot is null ? 0 : SlotRange.Count);

    public void Open(IStoreReader store, Func<int, byte[]>? prefixOfSlot)
    {
        _prefixOfSlot = prefixOfSlot;
        Cleanup.Reset(prefixOfSlot is not null || HasRows(store, first: 0, end: FirstSlotArea) ? 0 : null);
    }

    /// <summary>Notes a row that was written at this time.</summary>
    public void Note(long clock) => Cleanup.RecordExpiry(clock + TransactionLimits.ClientIdMilliseconds + 1);

    private byte[] Step(ReadOnlySpan<byte> position, long clock, IStoreWriter store)
    {
        var from = new ByteReader(position);
        int area = position.IsEmpty ? 0 : from.ReadCount(Areas - 1);
        ReadOnlySpan<byte> id = from.Raw(from.Remaining);
        (List<byte[]> expired, byte[]? next, int left) = ([], null, RowsPerStep);
        for (int end = Math.Min(area + AreasPerStep, Areas); area < end && next is null; area++, id = default)
        {
            byte[] prefix = PrefixOf(area);
            using ICursor rows = store.OpenCursor([.. prefix, .. id], EndOf(prefix));
            bool has = rows.SeekFirst();
            for (; has && left > 0; has = rows.Next(), left--)
            {
                long written = TransactionRows.Open(rows.Value).VarInt();
                if (clock - written > TransactionLimits.ClientIdMilliseconds) { expired.Add(rows.Key.ToArray()); }
                else { Note(written); }
            }

            if (has) { next = PositionOf(area, rows.Key[prefix.Length..]); }
        }

        foreach (byte[] row in expired) { store.Delete(row); }
        return next ?? (area < Areas && HasRows(store, area, Areas) ? PositionOf(area, []) : []);
    }

    private bool HasRows(IStoreReader store, int first, int end)
    {
        using ICursor rows = store.OpenCursor(PrefixOf(first), EndOf(PrefixOf(end - 1)));
        return rows.SeekFirst();
    }

    private byte[] PrefixOf(int area) => area switch
    {
        0 => TransactionRows.Outcomes.ToArray(),
        1 => TransactionRows.Claims.ToArray(),
        _ => _prefixOfSlot!(area - FirstSlotArea),
    };

    private static byte[] EndOf(byte[] prefix) => [.. prefix.AsSpan(..^1), (byte)(prefix[^1] + 1)];

    private static byte[] PositionOf(int area, ReadOnlySpan<byte> id)
    {
        var to = new ByteWriter();
        to.VarUInt((ulong)area);
        to.Raw(id);
        return to.ToArray();
    }
}
