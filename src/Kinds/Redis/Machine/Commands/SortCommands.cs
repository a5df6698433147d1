using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Quorate.Redis.Machine;

/// <summary>SORT: the elements of a list, set or sorted set in another order: their own, or that of what other keys hold for them.</summary>
internal static class SortCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("sort", -2, "mvw", "1,1,1", "@1:0/1 RO; ? RO; ? OW", "1.0", "write set sortedset list slow dangerous", Sort),
        new("sort_ro", -2, "rv", "1,1,1", "@1:0/1 RO; ? RO", "7.0", "read set sortedset list slow dangerous", Sort),
    ];

    private static void Sort(Call call)
    {
        if (!SortOptions.TryRead(call, out SortOptions options)) { return; }
        Entry entry = call.Open(1);
        if (entry.IsThere && entry.Head.Type is not (KeyType.List or KeyType.Set or KeyType.SortedSet))
        {
            call.Refuse(Errors.WrongType);
            return;
        }

        // A set has no order of its own: so that all that copy it agree, it gets one.
        if (options.KeepsOrder && entry.Head.Type == KeyType.Set) { (options.KeepsOrder, options.By, options.IsAlphabetic) = (false, null, true); }
        long first = Math.Clamp(options.First, 0, entry.Head.Count);
        long count = options.Count < 0 ? entry.Head.Count - first : Math.Min(options.Count, entry.Head.Count - first);
        List<byte[]> elements = options.KeepsOrder ? Load(call.Data, entry, first, count, options.IsDescending) : Load(call.Data, entry, 0, entry.Head.Count, isReversed: false);
        if (!options.KeepsOrder)
        {
            if (!TryOrder(call, options, elements)) { return; }
            elements = elements.GetRange((int)first, (int)count);
        }

        if (options.Target == 0) { Reply(call, options, elements); }
        else { Store(call, options, elements); }
    }

    private static List<byte[]> Load(Dataset data, Entry entry, long first, long count, bool isReversed)
    {
        var elements = new List<byte[]>();
        if (count == 0) { return elements; }
        if (entry.Head.Type == KeyType.List)
        {
            using var walk = new ElementList.Walk(new ElementList(data, entry), isReversed ? entry.Head.Count - 1 - first : first, isReversed);
            while (elements.Count < count && walk.Next()) { elements.Add(data.Memory.Copy(walk.Element)); }
        }
        else if (entry.Head.Type == KeyType.Set)
        {
            using FieldMap.Walk walk = new FieldMap(data, entry).All();
            while (walk.Next()) { elements.Add(data.Memory.Copy(walk.Field)); }
        }
        else
        {
            var map = new ScoreMap(data, entry);
            using ScoreWalk walk = map.OpenWalk([], ScorePlace.End, isReversed);
            while (elements.Count < count && walk.Next())
            {
                if (first-- <= 0) { elements.Add(data.Memory.Copy(walk.Member)); }
            }
        }

        return elements;
    }

    // Puts the elements in order. What is equal stays as it was.
    private static bool TryOrder(Call call, in SortOptions options, List<byte[]> elements)
    {
        call.Data.Memory.Take((long)elements.Count * Unsafe.SizeOf<Weight>());
        var weights = new Weight[elements.Count];
        bool areNumbers = true;
        for (int i = 0; i < weights.Length; i++)
        {
            ReadOnlySpan<byte> text = elements[i];
            bool isThere = options.By is not { } by || TryFind(call, by, elements[i], out text);
            double score = 0;
            areNumbers &= options.IsAlphabetic || !isThere || (call.IsLegacy && text.IsEmpty) ||
                FloatText.TryParse(text, call.IsLegacy, out score);
            byte[]? sortKey = !options.IsAlphabetic || !isThere ? null
                : options.By is null ? elements[i] : call.Data.Memory.Copy(text);
            weights[i] = new Weight(elements[i], sortKey, score, i);
        }

        if (!areNumbers) { return call.Refuse("ERR One or more scores can't be converted into double"); }
        int sign = options.IsDescending ? -1 : 1;
        bool isAlphabetic = options.IsAlphabetic;
        Pacer.Sort(call.Data.Pacer, weights.AsSpan(), (left, right) =>
        {
            int order = isAlphabetic ? Compare(left.Text, right.Text)
                : left.Score != right.Score ? left.Score.CompareTo(right.Score)
                : Compare(left.Element, right.Element);
            return order != 0 ? sign * order : left.Place.CompareTo(right.Place);
        });
        for (int i = 0; i < weights.Length; i++) { elements[i] = weights[i].Element; }
        return true;
    }

    // What is not there comes first.
    private static int Compare(byte[]? left, byte[]? right) =>
        left is null || right is null ? (left is null ? 0 : 1) - (right is null ? 0 : 1) : left.AsSpan().SequenceCompareTo(right);

    // What a pattern such as user_*->name means for an element. Valid until the next one is looked up.
    private static bool TryFind(Call call, int pattern, byte[] element, out ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> text = call[pattern];
        value = element;
        if (text.SequenceEqual("#"u8)) { return true; }
        value = default;
        int star = text.IndexOf((byte)'*');
        if (star < 0) { return false; }
        int arrow = text[star..].IndexOf("->"u8);
        bool isOfHash = arrow >= 0 && star + arrow + 2 < text.Length;
        ReadOnlySpan<byte> rest = isOfHash ? text[(star + 1)..(star + arrow)] : text[(star + 1)..];
        call.Data.Begin();
        Entry entry = call.Data.Open((byte[])[.. text[..star], .. element, .. rest]);
        if (!entry.IsThere || entry.Head.Type != (isOfHash ? KeyType.Hash : KeyType.String)) { return false; }
        if (!isOfHash)
        {
            value = entry.AsString().All();
            return true;
        }

        bool hasField = new HashFields(call.Data, entry).TryGet(text[(star + arrow + 2)..], out HashValue field);
        value = hasField ? field.Bytes : default;
        return hasField;
    }

    private static void Reply(Call call, in SortOptions options, List<byte[]> elements)
    {
        call.Reply.Array((long)elements.Count * Math.Max(1, options.Patterns.Count));
        foreach (byte[] element in elements)
        {
            if (options.Patterns.Count == 0) { call.Reply.Bulk(element); }
            foreach (int pattern in options.Patterns)
            {
                if (TryFind(call, pattern, element, out ReadOnlySpan<byte> value)) { call.Reply.Bulk(value); }
                else { call.Reply.Null(); }
            }
        }
    }

    private static void Store(Call call, in SortOptions options, List<byte[]> elements)
    {
        var found = options.Patterns.Count == 0 ? elements : [];
        foreach (byte[] element in elements)
        {
            foreach (int pattern in options.Patterns)
            {
                TryFind(call, pattern, element, out ReadOnlySpan<byte> value);
                found.Add(call.Data.Memory.Copy(value));
            }
        }

        call.Data.Begin();
        Entry target = call.Open(options.Target);
        if (found.Count == 0)
        {
            if (call.Data.Delete(target)) { call.Notify(EventKind.Generic, "del"u8, target); }
        }
        else
        {
            target.Renew(KeyType.List);
            var list = new ElementList(call.Data, target);
            foreach (byte[] value in found) { list.Push(value, atHead: false); }
            list.Save();
            call.Notify(EventKind.List, "sortstore"u8, target);
        }

        call.Reply.Integer(found.Count);
    }

    /// <summary>By what an element is ordered.</summary>
    private readonly record struct Weight(byte[] Element, byte[]? Text, double Score, int Place);
}

/// <summary>The options of SORT. Patterns and keys are told by their place among the words.</summary>
internal struct SortOptions
{
    /// <summary>The pattern of keys that have what to order by; null: the elements themselves.</summary>
    public int? By;

    /// <summary>True if nothing is to be ordered.</summary>
    public bool KeepsOrder;

    /// <summary>Patterns of what is answered for each element; none: the element.</summary>
    public List<int> Patterns;

    /// <summary>How many to leave out.</summary>
    public long First;

    /// <summary>How many to answer; negative: all.</summary>
    public long Count;

    /// <summary>True to begin with the greatest.</summary>
    public bool IsDescending;

    /// <summary>True to order by bytes, not by numbers.</summary>
    public bool IsAlphabetic;

    /// <summary>The key that gets the result as a list; 0: none.</summary>
    public int Target;

    /// <summary>Reads them.</summary>
    public static bool TryRead(Call call, out SortOptions options)
    {
        options = new() { Patterns = [], Count = -1 };
        for (int i = 2; i < call.Count; i++)
        {
            int left = call.Count - i - 1;
            if (call.Is(i, "ASC"u8)) { options.IsDescending = false; }
            else if (call.Is(i, "DESC"u8)) { options.IsDescending = true; }
            else if (call.Is(i, "ALPHA"u8)) { options.IsAlphabetic = true; }
            else if (left > 1 && call.Is(i, "LIMIT"u8))
            {
                if (!call.TryInteger(++i, out options.First) || !call.TryInteger(++i, out options.Count)) { return false; }
            }
            else if (left > 0 && call.Is(i, "STORE"u8) && call.Spec.Name == "sort") { options.Target = ++i; }
            else if (left > 0 && call.Is(i, "GET"u8))
            {
                if (!call.MayReadAll) { return call.Refuse("ERR GET option of SORT denied due to insufficient ACL permissions."); }
                options.Patterns.Add(++i);
            }
            else if (left > 0 && call.Is(i, "BY"u8))
            {
                options.By = ++i;
                options.KeepsOrder |= !call[i].Contains((byte)'*'); // The same for all: no order.
                if (!options.KeepsOrder && !call.MayReadAll) { return call.Refuse("ERR BY option of SORT denied due to insufficient ACL permissions."); }
            }
            else { return call.Refuse(Errors.Syntax); }
        }

        return true;
    }
}
