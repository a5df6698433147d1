using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Adds up the bytes of a shard's rows by hash slot, and finds the slot at which a split divides those bytes most
/// evenly.
/// </summary>
/// <param name="slots">
/// The shard's hash slots. Rows of other slots, such as those left over from a split, are ignored.
/// </param>
/// <param name="slotStartKey">The <see cref="ISplitMachine.SlotStartKey"/> of any slot.</param>
internal sealed class SlotWeights(SlotRange slots, ReadOnlyMemory<byte> slotStartKey)
{
    private const int MinSideDivisor = 8; // The smaller side of a split must exceed an eighth of the threshold.

    private readonly byte[] _prefix = slotStartKey[..^sizeof(ushort)].ToArray();
    private readonly long[] _bytes = new long[slots.Last - slots.First + 1];

    /// <summary>The bytes of all slots.</summary>
    public long Total => _bytes.Sum();

    /// <summary>Adds a row's bytes to the total of its slot.</summary>
    public void Add(ReadOnlySpan<byte> row, long bytes)
    {
        if (row.Length < _prefix.Length + sizeof(ushort) || !row.StartsWith(_prefix)) { return; }
        int offset = BinaryPrimitives.ReadUInt16BigEndian(row[_prefix.Length..]) - slots.First;
        if (offset >= 0 && offset < _bytes.Length) { _bytes[offset] += bytes; }
    }

    /// <summary>
    /// Returns the first slot of the upper half. Ties go to the slot nearest to the middle of the range. Returns null
    /// if the smaller side would be too small, as when nearly all bytes are in one slot.
    /// </summary>
    /// <param name="threshold">The size in bytes above which the shard should be split.</param>
    public int? Median(long threshold)
    {
        (long total, long below, int middle) = (Total, 0, (slots.First + slots.Last + 1) / 2);
        (long Lighter, int Slot) best = (0, 0);
        for (int slot = slots.First + 1; slot <= slots.Last; slot++)
        {
            below += _bytes[slot - 1 - slots.First];
            long lighter = Math.Min(below, total - below);
            bool isNearer = lighter == best.Lighter && Math.Abs(slot - middle) < Math.Abs(best.Slot - middle);

            // No shard may consist of only slot 0.
            if (slot > 1 && (lighter > best.Lighter || isNearer)) { best = (lighter, slot); }
        }

        return best.Lighter > threshold / MinSideDivisor ? best.Slot : null;
    }
}
