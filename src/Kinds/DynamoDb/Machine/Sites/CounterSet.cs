using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>What one site has added to one counter. Only that site changes it.</summary>
/// <param name="Counter">The counter's position in the table's definition.</param>
/// <param name="Opened">The first write, which identifies the share.</param>
/// <param name="Changed">The time of the last write.</param>
/// <param name="Sum">The sum of the additions, modulo 2^64.</param>
internal readonly record struct CounterShare(int Counter, WriteStamp Opened, long Changed, long Sum);

/// <summary>The counters of one item. Merging two sets is commutative, associative and idempotent.</summary>
/// <param name="Generation">The latest put or delete. Shares that were opened before it no longer count.</param>
/// <param name="Shares">The shares, ordered by their counter and their first write.</param>
internal sealed record CounterSet(WriteStamp Generation, ImmutableArray<CounterShare> Shares)
{
    private const int MaxSharesOfSite = 8;

    public static CounterSet Empty { get; } = new(default, []);

    public static CounterSet Read(ref ByteReader from) => new(
        WriteStamp.Read(ref from),
        from.List(ushort.MaxValue, static (ref one) => new CounterShare(
            one.ReadCount(TableDefinition.MaxTags), WriteStamp.Read(ref one), one.Natural(), one.VarInt())));

    public void Write(ByteWriter to)
    {
        Generation.Write(to);
        to.List(Shares, static (share, writer) =>
        {
            writer.Natural(share.Counter);
            share.Opened.Write(writer);
            writer.Natural(share.Changed);
            writer.VarInt(share.Sum);
        });
    }

    /// <summary>Returns the set after a write at this site.</summary>
    /// <param name="change">The write.</param>
    /// <param name="stamp">Its stamp.</param>
    /// <param name="isCurrent">False while other sites may know later sums of this site's earlier epochs.</param>
    public CounterSet After(ItemChange change, WriteStamp stamp, bool isCurrent)
    {
        (CounterSet set, Item? old) = change.Update is null ? (new(stamp, []), null) : (this, change.Old);
        foreach ((int counter, string name) in CounterRules.Of(change.Table))
        {
            long? before = CounterRules.ValueOf(old?[name]);
            if (CounterRules.ValueOf(change.New?[name]) is not { } after || after == before) { continue; }
            CounterShare[] own = [.. set.Shares.Where(one => one.Counter == counter && one.Opened.Site == stamp.Site)];
            CounterShare share =
                own is [.., var last]
                    && (isCurrent || last.Opened.Epoch == stamp.Epoch || own.Length >= MaxSharesOfSite)
                    ? last
                    : new(counter, stamp, 0, 0);
            long sum = unchecked(share.Sum + after - (before ?? 0));
            set = set.Merge(new(default, [share with { Changed = stamp.Time, Sum = sum }]));
        }

        return set;
    }

    public CounterSet Merge(CounterSet other)
    {
        if (other.Generation == default && other.Shares.IsEmpty) { return this; }
        WriteStamp generation = other.Generation.Beats(Generation) ? other.Generation : Generation;
        IEnumerable<CounterShare> newest = Shares.Concat(other.Shares)
            .Where(share => !generation.Beats(share.Opened))
            .OrderBy(static share => (share.Counter, share.Opened, -share.Changed, share.Sum))
            .DistinctBy(static share => (share.Counter, share.Opened));
        return new(generation, [.. newest.Take(ushort.MaxValue)]);
    }

    public bool Includes(CounterSet other) =>
        !other.Generation.Beats(Generation) && Merge(other).Shares.AsSpan().SequenceEqual(Shares.AsSpan());

    /// <summary>True if this set's generation discards a share of another set.</summary>
    public bool Discards(CounterSet other) => other.Shares.Any(share => Generation.Beats(share.Opened));

    /// <summary>Returns an item whose counters show the totals. A counter without shares is absent.</summary>
    public Item ApplyTo(TableDefinition table, Item item)
    {
        if (table.Counters.IsEmpty) { return item; }
        var attributes = item.Attributes.ToList();
        foreach ((int counter, string name) in CounterRules.Of(table))
        {
            long? total = null;
            foreach (CounterShare share in Shares)
            {
                if (share.Counter == counter) { total = unchecked((total ?? 0) + share.Sum); }
            }

            attributes.RemoveAll(one => one.Name == name);
            if (total is { } value) { attributes.Add((name, AttributeValue.From(Number.From(value)))); }
        }

        return Item.Of(attributes);
    }
}
