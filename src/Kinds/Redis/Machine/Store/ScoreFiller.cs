using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Fills a new sorted set with distinct members that come in any order. Each insertion in random order would rewrite a
/// block, so the members of a large set first get temporary rows, which the store sorts.
/// </summary>
/// <param name="data">Where the key lies.</param>
/// <param name="set">The new set.</param>
internal sealed class ScoreFiller(Dataset data, ScoreMap set)
{
    private const byte Kind = (byte)'x';
    private const int MaxDirect = 1000; // Members.

    private readonly ByteWriter _row = new(64);
    private bool _hasRows;

    /// <summary>Adds a member, and returns true.</summary>
    public bool Add(ReadOnlySpan<byte> member, double score)
    {
        // The order of insertion decides where blocks end, so older entries keep theirs.
        if (set.Count < MaxDirect || data.Level < FeatureLevel.BoundedRedis) { return set.Put(member, score); }
        score += 0.0; // There is only one zero.
        set.PutName(member, score);
        StoreRows.Elements(_row, set.Map.Entry.Head.Rows, Kind);
        ScorePlace.Write(_row, score, member);
        data.Writer.Put(_row.Written, default);
        return _hasRows = true;
    }

    /// <summary>Moves the temporary rows into the set's blocks.</summary>
    public void Finish()
    {
        if (!_hasRows) { return; }
        (byte[] lower, byte[] upper) = (Row(Kind, []), Row(Kind + 1, []));
        var piece = new MemberPiece(data.Budgets);
        for (byte[]? from = lower; from is not null;)
        {
            using (ICursor cursor = data.Store.OpenCursor(from, upper))
            {
                bool isValid = cursor.SeekFirst();
                while (isValid && piece.Add(StoreRows.ElementIn(cursor.Key), score: 0)) { isValid = cursor.Next(); }
            }

            from = piece.Visit((place, _) => set.PutPlace(place)) is { } last ? Row(Kind, [.. last, 0]) : null;
        }

        data.Writer.DeleteRange(lower, upper);
    }

    private byte[] Row(byte kind, ReadOnlySpan<byte> place)
    {
        StoreRows.Elements(_row, set.Map.Entry.Head.Rows, kind);
        _row.Raw(place);
        return _row.ToArray();
    }
}
