using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Members of a sorted set that stand one behind the other.</summary>
/// <param name="From">Where they begin.</param>
/// <param name="To">Before where they end.</param>
/// <param name="Most">How many are wanted, of those that are seen first.</param>
/// <param name="IsReversed">True to begin with the last.</param>
internal readonly record struct ScoreRange(byte[] From, byte[] To, long Most = long.MaxValue, bool IsReversed = false)
{
    private static readonly ScoreRange None = new([], [], 0);

    /// <summary>Those from one index to another, with both; negative ones count from the end.</summary>
    public static ScoreRange Of(ScoreMap set, long first, long last, bool isReversed)
    {
        if (first < 0) { first = Math.Max(0, first + set.Count); }
        if (last < 0) { last += set.Count; }
        last = Math.Min(last, set.Count - 1);
        return first > last ? None : new ScoreRange([], ScorePlace.End, IsReversed: isReversed).Limit(set, first, last - first + 1);
    }

    /// <summary>Passes some over, and takes so many of the rest.</summary>
    public ScoreRange Limit(ScoreMap set, long skipped, long most)
    {
        if (skipped == 0) { return this with { Most = most }; }
        long rank = IsReversed ? set.Rank(To) - skipped : set.Rank(From) + skipped;
        if (rank <= 0 || rank >= set.Count) { return None; }
        return IsReversed ? this with { To = set.PlaceAt(rank), Most = most } : this with { From = set.PlaceAt(rank), Most = most };
    }

    /// <summary>How many there are.</summary>
    public long Count(ScoreMap set) => Math.Min(Most, Math.Max(0, set.Rank(To) - set.Rank(From)));

    /// <summary>Sees them, while nothing is written.</summary>
    public void Visit(ScoreMap set, MemberVisitor see)
    {
        using ScoreWalk walk = set.OpenWalk(From, To, IsReversed);
        for (long left = Most; left > 0 && walk.Next() && see(walk.Member, walk.Score); left--) { }
    }

    /// <summary>Sees them a piece at a time, so that things can be written meanwhile; what was seen may be removed.</summary>
    public void VisitInPieces(ScoreMap set, MemberVisitor see)
    {
        var piece = new MemberPiece(set.Budgets, set.Map.Entry.TakeBuffer());
        ByteWriter place = set.Map.Entry.TakeBuffer();
        ScoreRange rest = this;
        while (true)
        {
            long seen = 0;
            rest.Visit(set, piece.Add);
            bool isMore = piece.Visit((member, score) =>
            {
                seen++;
                place.Clear();
                ScorePlace.Write(place, score, member);
                return see(member, score);
            }) is not null;
            if (!isMore) { return; }
            rest = IsReversed ? rest with { To = place.ToArray(), Most = rest.Most - seen } : rest with { From = [.. place.Written, 0], Most = rest.Most - seen };
        }
    }
}
