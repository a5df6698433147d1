namespace Quorate.Redis.Machine;

/// <summary>What several collections have in common, or together, or what only the first has.</summary>
internal enum Combining
{
    Union,
    Intersection,
    Difference,
}

/// <summary>Which score a member gets that several collections have.</summary>
internal enum Aggregate
{
    Sum,
    Min,
    Max,
}

/// <summary>
/// Combines sets and sorted sets (FieldMaps whose values are nothing, or a score), however large they are: its members come one after the other, and nothing is kept of those
/// that were seen.
/// </summary>
/// <remarks>A union goes through all collections at once, as they have their order in common; the others go through one and look its members up in the rest.</remarks>
internal sealed class Combination
{
    private readonly Combining _kind;
    private readonly (FieldMap Map, double Weight)[] _sources;

    /// <param name="kind">What to do.</param>
    /// <param name="sources">The collections. A difference has the first less the others.</param>
    /// <param name="weights">What the scores of each are multiplied by; null: 1.</param>
    public Combination(Combining kind, IReadOnlyList<FieldMap> sources, double[]? weights = null)
    {
        _kind = kind;
        _sources = [.. sources.Select((map, i) => (map, weights is null ? 1 : weights[i]))];

        // The smallest first: fewest have to be looked up, and scores are added in the order in which Redis does it.
        if (kind != Combining.Difference) { _sources = [.. _sources.OrderBy(static source => source.Map.Count)]; }
    }

    /// <summary>Which score a member gets that several have.</summary>
    public Aggregate Aggregate { get; init; }

    /// <summary>Sees the members, while nothing is written.</summary>
    /// <param name="see">Gets each member with its score; false: it has seen enough.</param>
    /// <param name="after">The last member that was seen before; null: begin with the first.</param>
    public void Visit(MemberVisitor see, byte[]? after = null)
    {
        if (_kind == Combining.Union) { VisitAll(see, after); }
        else { VisitFirst(see, after); }
    }

    /// <summary>Sees the members a piece at a time, so that things can be written meanwhile: but not to the sources.</summary>
    public void VisitInPieces(MemberVisitor see)
    {
        var piece = new MemberPiece();
        byte[]? last = null;
        do
        {
            Visit(piece.Add, last);
            last = piece.Visit(see);
        }
        while (last is not null);
    }

    private void VisitFirst(MemberVisitor see, byte[]? after)
    {
        using FieldMap.Walk walk = _sources[0].Map.InOrder(after);
        while (walk.Next())
        {
            double score = Weighted(0, walk.Value);
            bool isIn = true;
            for (int i = 1; i < _sources.Length && isIn; i++)
            {
                bool has = _sources[i].Map.TryGet(walk.Field, out ReadOnlySpan<byte> value);
                isIn = has == (_kind == Combining.Intersection);
                if (has) { score = Add(score, Weighted(i, value)); }
            }

            if (isIn && !see(walk.Field, score)) { return; }
        }
    }

    private void VisitAll(MemberVisitor see, byte[]? after)
    {
        FieldMap.Walk[] walks = [.. _sources.Select(source => source.Map.InOrder(after))];
        var next = new PriorityQueue<int, int>(Comparer<int>.Create((left, right) => walks[left].CompareTo(walks[right]) is var order && order != 0 ? order : left - right));
        try
        {
            for (int i = 0; i < walks.Length; i++)
            {
                if (walks[i].Next()) { next.Enqueue(i, i); }
            }

            var same = new List<int>(); // Those that have the member.
            while (next.TryDequeue(out int first, out _))
            {
                same.Add(first);
                double score = Weighted(first, walks[first].Value);
                while (next.TryPeek(out int other, out _) && walks[other].CompareTo(walks[first]) == 0)
                {
                    same.Add(next.Dequeue());
                    score = Add(score, Weighted(other, walks[other].Value));
                }

                if (!see(walks[first].Field, score)) { return; }
                foreach (int i in same)
                {
                    if (walks[i].Next()) { next.Enqueue(i, i); }
                }

                same.Clear();
            }
        }
        finally
        {
            foreach (FieldMap.Walk walk in walks) { walk.Dispose(); }
        }
    }

    // Where infinities would give no number, Redis takes 0.
    private double Weighted(int source, ReadOnlySpan<byte> value) => Number(_sources[source].Weight * ScoreMap.ScoreOf(value));

    private double Add(double score, double other) => Aggregate switch
    {
        Aggregate.Sum => Number(score + other),
        Aggregate.Min => Math.Min(score, other),
        _ => Math.Max(score, other),
    };

    private static double Number(double value) => double.IsNaN(value) ? 0 : value;
}

/// <summary>Sees a member with its score. Says false if it has seen enough.</summary>
internal delegate bool MemberVisitor(ReadOnlySpan<byte> member, double score);
