using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>Checks the rows of a backup against the layout of <see cref="StoreRows"/>, one at a time.</summary>
internal static class DumpedRows
{
    private const int MinKeyRowBytes = 13;
    private const int MinAgendaRowBytes = 21;
    private const int OutcomeRowBytes = 4 + ClientOutcomes.IdBytes;

    /// <summary>Returns false, or throws as the machine would, if a row is malformed.</summary>
    public static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => row switch
    {
        [0x01] => StateHead.Read(value).NextRows > 0,
        [0x03, _, ..] => true,
        [0x02, _, _, var kind, ..] when StoreRows.SlotIn(row) < SlotRange.Count => (char)kind switch
        {
            'k' => row.Length >= MinKeyRowBytes && KeyHead.Read(value, out _).Count >= 0,
            'r' => row.Length >= StoreRows.ElementPrefixBytes,
            'e' => row.Length >= MinAgendaRowBytes,
            't' => row.Length == OutcomeRowBytes && ClientOutcomes.IsWellFormed(value),
            _ => false,
        },
        _ => false,
    };

    /// <summary>Returns the feature level that a well-formed row needs.</summary>
    public static int LevelOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        row is [0x02, _, _, (byte)'k', ..] && KeyHead.Read(value, out _).IsDetached ? FeatureLevel.DetachedValues :
        row is [0x02, _, _, (byte)'k', ..]
            && KeyHead.Read(value, out _) is { Type: KeyType.Json, Rows: not 0 } ? FeatureLevel.JsonPages :
        FunctionBook.NamesHash(row, value) ? FeatureLevel.FunctionState :
        ScoreTree.IsRoot(BodyOfLargeSortedSet(row, value)) ? FeatureLevel.ScoreTrees :
        OutboxFormat.IsRow(row) ? FeatureLevel.OrderedPubSub :
        IsOfStagedCopy(row, value) ? FeatureLevel.StagedCopies :
        row.SequenceEqual(StoreRows.Head) && StateHead.Read(value).Conversion is not null
            ? FeatureLevel.KeyspaceGrowth :
        row.SequenceEqual(ChangeJournal.EpochsRow) ? FeatureLevel.HistoryEpochs :
        row.SequenceEqual(StoreRows.Head) && StateHead.Read(value).Origin is not null ? FeatureLevel.AgreedTime :
        (row is [0x02, _, _, (byte)'k', ..] && KeyHead.Read(value, out _).Type is KeyType.Json or KeyType.Bloom)
        || AccessBook.IsAboveLevel(FeatureLevel.Redis8Commands - 1, row, value)
            ? FeatureLevel.Redis8Commands
            : FeatureLevel.First;

    private static bool IsOfStagedCopy(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        row is [0x02, _, _, (byte)'e', ..]
            ? StoreRows.LeasedRowsIn(row) is not null
            : ScoreGroups.HasSecret(BodyOfLargeSortedSet(row, value));

    // It is empty for all other rows.
    private static ReadOnlySpan<byte> BodyOfLargeSortedSet(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        row is [0x02, _, _, (byte)'k', ..]
        && KeyHead.Read(value, out int body) is { Type: KeyType.SortedSet, Rows: not 0 }
            ? value[body..]
            : default;
}
