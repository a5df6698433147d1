using System.Runtime.InteropServices;
using Quorate.Core;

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
/// <remarks>
/// A union merges the collections of one shard, which have the same order. Each shard has its own order, so a union
/// across shards sorts the members in memory. The others walk one collection, and look its members up in the rest.
/// </remarks>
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

    private bool AggregatesAsRedis => _sources[0].Map.Data.Level >= FeatureLevel.RedisAggregates;

    /// <summary>Sees the members, while nothing is written.</summary>
    /// <param name="see">Gets each member with its score; false: it has seen enough.</param>
    public void Visit(MemberVisitor see)
    {
        if (NeedsSort()) { VisitSorted(see); }
        else { VisitAfter(see, after: null); }
    }

    /// <summary>Sees the members a piece at a time, so that things can be written meanwhile: but not to the sources.</summary>
    public void VisitInPieces(MemberVisitor see)
    {
        if (NeedsSort())
        {
            VisitSorted(see);
            return;
        }

        var piece = new MemberPiece(_sources[0].Map.Data.Budgets);
        byte[]? last = null;
        do
        {
            VisitAfter(piece.Add, last);
            last = piece.Visit(see);
        }
        while (last is not null);
    }

    private bool NeedsSort()
    {
        if (_kind != Combining.Union) { return false; }
        UInt128? secret = null;
        foreach ((FieldMap map, _) in _sources)
        {
            if (map.Count > 0 && (secret ??= map.Entry.Shard.Secret) != map.Entry.Shard.Secret) { return true; }
        }

        return false;
    }

    // Continues behind the last member that was seen, or starts with the first if that is null.
    private void VisitAfter(MemberVisitor see, byte[]? after)
    {
        if (_kind == Combining.Union) { VisitAll(see, after); }
        else { VisitFirst(see, after); }
    }

    // Reads every source before the visitor gets the first member, so the visitor may write.
    private void VisitSorted(MemberVisitor see)
    {
        Dataset data = _sources[0].Map.Data;
        var all = new List<(byte[] Member, int Source, double Score)>();
        for (int i = 0; i < _sources.Length; i++)
        {
            using FieldMap.Walk walk = _sources[i].Map.All();
            while (walk.Next()) { all.Add((data.Memory.Copy(walk.Field), i, Weighted(i, walk.Value))); }
        }

        Pacer.Sort(data.Pacer, CollectionsMarshal.AsSpan(all), static (a, b) =>
            a.Member.AsSpan().SequenceCompareTo(b.Member) is var order and not 0 ? order : a.Source - b.Source);
        for (int at = 0; at < all.Count;)
        {
            (byte[] member, _, double score) = all[at];
            while (++at < all.Count && all[at].Member.AsSpan().SequenceEqual(member))
            {
                score = Add(score, all[at].Score);
            }

            if (!see(member, score)) { return; }
        }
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
                if (has) { score = Add(score, AggregatesAsRedis ? Product(i, value) : Weighted(i, value)); }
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
    private double Weighted(int source, ReadOnlySpan<byte> value) => Number(Product(source, value));

    private double Product(int source, ReadOnlySpan<byte> value) => _sources[source].Weight * ScoreMap.ScoreOf(value);

    // An intersection can pass NaN as the other score. That makes a sum 0, and is neither a minimum nor a maximum.
    private double Add(double score, double other) => Aggregate switch
    {
        Aggregate.Sum => Number(score + other),
        Aggregate.Min when AggregatesAsRedis => other < score ? other : score,
        Aggregate.Max when AggregatesAsRedis => other > score ? other : score,
        Aggregate.Min => Math.Min(score, other),
        _ => Math.Max(score, other),
    };

    private static double Number(double value) => double.IsNaN(value) ? 0 : value;
}

/// <summary>Sees a member with its score. Says false if it has seen enough.</summary>
internal delegate bool MemberVisitor(ReadOnlySpan<byte> member, double score);
