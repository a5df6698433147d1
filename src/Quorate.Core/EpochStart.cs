using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// The position, such as a Kafka offset, at which a <see cref="HistoryEpoch"/> began. A shard begins a new epoch after
/// a restore from backup or a recovery from quorum loss. Positions may then be assigned a second time, and the epoch
/// tells the two uses apart.
/// </summary>
/// <param name="Epoch">The epoch's <see cref="HistoryEpoch.Number"/>.</param>
/// <param name="Position">The first position that belongs to the epoch.</param>
public readonly record struct EpochStart(int Epoch, long Position)
{
    /// <summary>
    /// True if <paramref name="epoch"/> is newer than every epoch in <paramref name="starts"/>, which must be sorted
    /// oldest first.
    /// </summary>
    public static bool IsNewEpoch(ImmutableArray<EpochStart> starts, int epoch) =>
        epoch > (starts.IsEmpty ? 0 : starts[^1].Epoch);

    /// <summary>Returns the epoch to which a position belongs.</summary>
    public static int EpochAt(ImmutableArray<EpochStart> starts, long position)
    {
        int epoch = 0;
        foreach (EpochStart start in starts)
        {
            if (start.Position <= position) { epoch = start.Epoch; }
        }

        return epoch;
    }

    /// <summary>Decodes a list of epoch starts that extends to the end of the input.</summary>
    public static ImmutableArray<EpochStart> ReadAll(ref ByteReader reader)
    {
        ImmutableArray<EpochStart> starts = [];
        while (reader.Remaining > 0 && !reader.Failed)
        {
            starts = starts.Add(new(reader.ReadCount(int.MaxValue), (long)reader.VarUInt()));
        }

        return starts;
    }

    /// <summary>
    /// Encodes a list of epoch starts. The list has no length prefix, so it must be the last field of its record. Each
    /// item is encoded as: epoch (varuint) | position (varuint).
    /// </summary>
    public static void WriteAll(ByteWriter writer, ImmutableArray<EpochStart> starts)
    {
        foreach (EpochStart start in starts)
        {
            writer.VarUInt((ulong)start.Epoch);
            writer.VarUInt((ulong)start.Position);
        }
    }
}
