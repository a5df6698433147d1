using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>Lists, and the queues that people make of them.</summary>
internal static class ListCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("blmove", 6, "bmw", "1,2,1", "@1:0/1 RW access delete; @2:0/1 RW insert", "6.2", "write list slow blocking", Move),
        new("blmpop", -5, "bvw", "0,0,0", "@2:n0+1 RW access delete", "7.0", "write list slow blocking", static call => PopFromFirst(call, 2)),
        new("blpop", -3, "bw", "1,-2,1", "@1:-2/1 RW access delete", "2.0", "write list slow blocking", static call => WaitAndPop(call, fromHead: true)),
        new("brpop", -3, "bw", "1,-2,1", "@1:-2/1 RW access delete", "2.0", "write list slow blocking", static call => WaitAndPop(call, fromHead: false)),
        new("brpoplpush", 4, "bmw", "1,2,1", "@1:0/1 RW access delete; @2:0/1 RW insert", "2.2", "write list slow blocking", Rotate),
        new("lindex", 3, "r", "1,1,1", "@1:0/1 RO", "1.0", "read list slow", Get),
        new("linsert", 5, "mw", "1,1,1", "@1:0/1 RW insert", "2.2", "write list slow", Insert),
        new("llen", 2, "Fr", "1,1,1", "@1:0/1 RO none", "1.0", "read list fast", Length),
        new("lmove", 5, "mw", "1,2,1", "@1:0/1 RW access delete; @2:0/1 RW insert", "6.2", "write list slow", Move),
        new("lmpop", -4, "vw", "0,0,0", "@1:n0+1 RW access delete", "7.0", "write list slow", static call => PopFromFirst(call, 1)),
        new("lpop", -2, "Fw", "1,1,1", "@1:0/1 RW access delete", "1.0", "write list fast", static call => Pop(call, fromHead: true)),
        new("lpos", -3, "r", "1,1,1", "@1:0/1 RO", "6.0.6", "read list slow", Find),
        new("lpush", -3, "Fmw", "1,1,1", "@1:0/1 RW insert", "1.0", "write list fast", static call => Push(call, atHead: true, onlyOld: false)),
        new("lpushx", -3, "Fmw", "1,1,1", "@1:0/1 RW insert", "2.2", "write list fast", static call => Push(call, atHead: true, onlyOld: true)),
        new("lrange", 4, "r", "1,1,1", "@1:0/1 RO", "1.0", "read list slow", GetRange),
        new("lrem", 4, "w", "1,1,1", "@1:0/1 RW delete", "1.0", "write list slow", Remove),
        new("lset", 4, "mw", "1,1,1", "@1:0/1 RW update", "1.0", "write list slow", Set),
        new("ltrim", 4, "w", "1,1,1", "@1:0/1 RW delete", "1.0", "write list slow", Trim),
        new("rpop", -2, "Fw", "1,1,1", "@1:0/1 RW access delete", "1.0", "write list fast", static call => Pop(call, fromHead: false)),
        new("rpoplpush", 3, "mw", "1,2,1", "@1:0/1 RW access delete; @2:0/1 RW insert", "1.2", "write list slow", Rotate),
        new("rpush", -3, "Fmw", "1,1,1", "@1:0/1 RW insert", "1.0", "write list fast", static call => Push(call, atHead: false, onlyOld: false)),
        new("rpushx", -3, "Fmw", "1,1,1", "@1:0/1 RW insert", "2.2", "write list fast", static call => Push(call, atHead: false, onlyOld: true)),
    ];

    private const string RankZero =
        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

    private static void Length(Call call)
    {
        if (call.TryOpen(1, KeyType.List, out Entry entry)) { call.Reply.Integer(entry.Head.Count); }
    }

    private static void Push(Call call, bool atHead, bool onlyOld)
    {
        if (!call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        if (onlyOld && !entry.IsThere)
        {
            call.Reply.Integer(0);
            return;
        }

        var list = new ElementList(call.Data, entry);
        for (int i = 2; i < call.Count; i++) { list.Push(call[i], atHead); }
        list.Save();
        call.Notify(EventKind.List, atHead ? "lpush"u8 : "rpush"u8, entry);
        call.Reply.Integer(list.Count);
    }

    private static void Pop(Call call, bool fromHead)
    {
        if (call.Count > 3)
        {
            call.Refuse(Errors.Arity(call.Spec.Name));
            return;
        }

        bool isCounted = call.Count == 3;
        long count = 1;
        if ((isCounted && !call.TryPositive(2, out count)) || !call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        if (!entry.IsThere)
        {
            if (isCounted) { call.Reply.NullArray(); }
            else { call.Reply.Null(); }
        }
        else if (isCounted) { PopMany(call, entry, fromHead, count); }
        else { PopOne(call, entry, fromHead); }
    }

    private static void PopOne(Call call, Entry entry, bool fromHead)
    {
        var list = new ElementList(call.Data, entry);
        call.Reply.Bulk(list[fromHead ? 0 : list.Count - 1]);
        Shorten(call, list, entry, fromHead, 1);
    }

    private static void PopMany(Call call, Entry entry, bool fromHead, long count)
    {
        var list = new ElementList(call.Data, entry);
        count = Math.Min(count, list.Count);
        ReplyRange(call, list, fromHead ? 0 : list.Count - 1, count, isBackwards: !fromHead);
        if (count > 0) { Shorten(call, list, entry, fromHead, count); }
    }

    private static void Shorten(Call call, ElementList list, Entry entry, bool fromHead, long count)
    {
        list.Trim(fromHead ? count : 0, fromHead ? 0 : count);
        list.Save();
        call.Notify(EventKind.List, fromHead ? "lpop"u8 : "rpop"u8, entry);
        NotifyIfGone(call, entry);
    }

    private static void NotifyIfGone(Call call, Entry entry)
    {
        if (!entry.IsThere) { call.Notify(EventKind.Generic, "del"u8, entry); }
    }

    private static void ReplyRange(Call call, ElementList list, long from, long count, bool isBackwards = false)
    {
        call.Reply.Array(count);
        for (bool isByIndex = list.IsFasterByIndex(count); isByIndex && count > 0; from += isBackwards ? -1 : 1)
        {
            ReadOnlySpan<byte> element = list[from];
            call.Reply.Bulk(element);
            if (--count == 0) { return; }

            // A view keeps all that it has looked up in memory, whereas a cursor keeps only its current row.
            isByIndex = element.Length <= Entry.MostKept;
        }

        using var walk = new ElementList.Walk(list, from, isBackwards);
        while (count-- > 0 && walk.Next()) { call.Reply.Bulk(walk.Element); }
    }

    private static void WaitAndPop(Call call, bool fromHead)
    {
        if (!WaitTime.Check(call, call.Count - 1)) { return; }
        for (int i = 1; i < call.Count - 1; i++)
        {
            call.Data.Begin();
            if (!call.TryOpen(i, KeyType.List, out Entry entry)) { return; }
            if (!entry.IsThere) { continue; }
            call.Reply.Array(2);
            call.Reply.Bulk(call[i]);
            PopOne(call, entry, fromHead);
            return;
        }

        call.Reply.NullArray();
    }

    private static bool TryEnd(Call call, int index, out bool isHead)
    {
        isHead = call.Is(index, "LEFT"u8);
        return isHead || call.Is(index, "RIGHT"u8) || call.Refuse(Errors.Syntax);
    }

    // LMPOP and BLMPOP: number of keys, keys, end, COUNT n.
    private static void PopFromFirst(Call call, int at)
    {
        if (!Numbers.TryInteger(call[at], out long keys) || keys < 1)
        {
            call.Refuse(Errors.NumkeysPositive);
            return;
        }

        if (keys >= call.Count - at - 1)
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        int end = at + 1 + (int)keys;
        if (!TryEnd(call, end, out bool fromHead)) { return; }
        long count = 1;
        for (int i = end + 1; i < call.Count; i += 2)
        {
            bool isCount = i == end + 1 && i + 1 < call.Count && call.Is(i, "COUNT"u8);
            if (isCount && Numbers.TryInteger(call[i + 1], out count) && count > 0) { continue; }
            call.Refuse(isCount ? Errors.CountPositive : Errors.Syntax);
            return;
        }

        if (at == 2 && !WaitTime.Check(call, 1)) { return; }
        for (int i = at + 1; i < end; i++)
        {
            call.Data.Begin();
            if (!call.TryOpen(i, KeyType.List, out Entry entry)) { return; }
            if (!entry.IsThere) { continue; }
            call.Reply.Array(2);
            call.Reply.Bulk(call[i]);
            PopMany(call, entry, fromHead, count);
            return;
        }

        call.Reply.NullArray();
    }

    // RPOPLPUSH and BRPOPLPUSH.
    private static void Rotate(Call call)
    {
        bool waits = call.Count == 4;
        if (!waits || WaitTime.Check(call, 3)) { Move(call, fromHead: false, toHead: true, waits); }
    }

    // LMOVE and BLMOVE.
    private static void Move(Call call)
    {
        bool waits = call.Count == 6;
        if (TryEnd(call, 3, out bool fromHead) && TryEnd(call, 4, out bool toHead) && (!waits || WaitTime.Check(call, 5))) { Move(call, fromHead, toHead, waits); }
    }

    private static void Move(Call call, bool fromHead, bool toHead, bool waits)
    {
        if (!call.TryOpen(1, KeyType.List, out Entry from)) { return; }
        if (!from.IsThere)
        {
            // One that has waited in vain answers as BLPOP does, one that may not wait as LMOVE.
            if (waits && !call.IsNested) { call.Reply.NullArray(); }
            else { call.Reply.Null(); }
            return;
        }

        bool isSame = call[1].SequenceEqual(call[2]);
        Entry to = isSame ? from : call.Open(2);
        if (!call.Check(to, KeyType.List)) { return; }
        var source = new ElementList(call.Data, from);
        ElementList target = isSame ? source : new ElementList(call.Data, to);
        byte[] element = source[fromHead ? 0 : source.Count - 1].ToArray();
        source.Trim(fromHead ? 1 : 0, fromHead ? 0 : 1);
        target.Push(element, toHead);
        target.Save();
        if (!isSame) { source.Save(); }
        call.Notify(EventKind.List, toHead ? "lpush"u8 : "rpush"u8, to);
        call.Notify(EventKind.List, fromHead ? "lpop"u8 : "rpop"u8, from);
        NotifyIfGone(call, from);
        call.Reply.Bulk(element);
    }

    private static void Get(Call call)
    {
        if (!call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        if (!entry.IsThere) { call.Reply.Null(); }
        else if (call.TryInteger(2, out long index))
        {
            long position = index < 0 ? index + entry.Head.Count : index;
            if (position >= 0 && position < entry.Head.Count) { call.Reply.Bulk(new ElementList(call.Data, entry)[position]); }
            else { call.Reply.Null(); }
        }
    }

    private static void Set(Call call)
    {
        if (!call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        if (!entry.IsThere)
        {
            call.Refuse(Errors.NoSuchKey);
            return;
        }

        if (!call.TryInteger(2, out long index)) { return; }
        long position = index < 0 ? index + entry.Head.Count : index;
        if (position < 0 || position >= entry.Head.Count)
        {
            call.Refuse(Errors.IndexOutOfRange);
            return;
        }

        var list = new ElementList(call.Data, entry);
        list.Set(position, call[3]);
        list.Save();
        call.Notify(EventKind.List, "lset"u8, entry);
        call.Reply.Ok();
    }

    // The first element of a range and how many it has, of what there is.
    private static bool TryRange(Call call, out Entry entry, out long first, out long count)
    {
        (entry, first, count) = (null!, 0, 0);
        if (!call.TryInteger(2, out long start) || !call.TryInteger(3, out long stop) || !call.TryOpen(1, KeyType.List, out entry)) { return false; }
        long length = entry.Head.Count;
        first = Math.Clamp(start < 0 ? start + length : start, 0, length);
        count = Math.Max(0, Math.Clamp(stop < 0 ? stop + length : stop, -1, length - 1) - first + 1);
        return true;
    }

    private static void GetRange(Call call)
    {
        if (!TryRange(call, out Entry entry, out long first, out long count)) { return; }
        if (count == 0) { call.Reply.Array(0); }
        else { ReplyRange(call, new ElementList(call.Data, entry), first, count); }
    }

    private static void Trim(Call call)
    {
        if (!TryRange(call, out Entry entry, out long first, out long count)) { return; }
        if (entry.IsThere)
        {
            var list = new ElementList(call.Data, entry);
            list.Trim(count == 0 ? list.Count : first, count == 0 ? 0 : list.Count - first - count);
            list.Save();
            call.Notify(EventKind.List, "ltrim"u8, entry);
            NotifyIfGone(call, entry);
        }

        call.Reply.Ok();
    }

    private static void Insert(Call call)
    {
        bool isAfter = call.Is(2, "AFTER"u8);
        if (!isAfter && !call.Is(2, "BEFORE"u8))
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        if (!call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        if (!entry.IsThere)
        {
            call.Reply.Integer(0);
            return;
        }

        var list = new ElementList(call.Data, entry);
        if (!TryFind(list, call[3], out long position))
        {
            call.Reply.Integer(-1);
            return;
        }

        list.Insert(isAfter ? position + 1 : position, call[4]);
        list.Save();
        call.Notify(EventKind.List, "linsert"u8, entry);
        call.Reply.Integer(list.Count);
    }

    private static bool TryFind(ElementList list, ReadOnlySpan<byte> element, out long position)
    {
        using var walk = new ElementList.Walk(list, from: 0);
        bool isFound = false;
        while (!isFound && walk.Next()) { isFound = walk.Element.SequenceEqual(element); }
        position = walk.Position;
        return isFound;
    }

    private static void Remove(Call call)
    {
        if (!call.TryInteger(2, out long count)) { return; }
        if (count == long.MinValue && !call.IsLegacy)
        {
            call.Refuse(Errors.NotNegatable);
            return;
        }

        if (!call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        long removed = 0;
        if (entry.IsThere)
        {
            var list = new ElementList(call.Data, entry);
            removed = list.RemoveEqual(call[3], count is 0 or long.MinValue ? long.MaxValue : Math.Abs(count), fromTail: count < 0);
            if (removed > 0)
            {
                list.Save();
                call.Notify(EventKind.List, "lrem"u8, entry);
                NotifyIfGone(call, entry);
            }
        }

        call.Reply.Integer(removed);
    }

    private static void Find(Call call)
    {
        long rank = 1;
        long? most = null; // Matches; null: one, not as an array.
        long longest = 0;
        for (int i = 3; i < call.Count; i += 2)
        {
            bool isPair = i + 1 < call.Count;
            if (isPair && call.Is(i, "RANK"u8))
            {
                if (!call.TryInteger(i + 1, out rank)) { return; }
                if (rank is 0 or long.MinValue)
                {
                    call.Refuse(rank == 0 ? RankZero : "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
                    return;
                }
            }
            else if (isPair && call.Is(i, "COUNT"u8))
            {
                if (!call.TryPositive(i + 1, out long count, "ERR COUNT can't be negative")) { return; }
                most = count == 0 ? long.MaxValue : count;
            }
            else if (isPair && call.Is(i, "MAXLEN"u8))
            {
                if (!call.TryPositive(i + 1, out longest, "ERR MAXLEN can't be negative")) { return; }
            }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (!call.TryOpen(1, KeyType.List, out Entry entry)) { return; }
        List<long> found = entry.IsThere ? Places(new ElementList(call.Data, entry), call[2], rank, most ?? 1, longest) : [];
        if (most is not null) { call.Reply.Array(found.Count); }
        else if (found.Count == 0) { call.Reply.Null(); }
        foreach (long position in found) { call.Reply.Integer(position); }
    }

    private static List<long> Places(ElementList list, ReadOnlySpan<byte> element, long rank, long most, long longest)
    {
        var found = new List<long>();
        long skipped = Math.Abs(rank) - 1;
        long left = longest == 0 ? long.MaxValue : longest;
        using var walk = new ElementList.Walk(list, rank < 0 ? list.Count - 1 : 0, isBackwards: rank < 0);
        while (found.Count < most && left-- > 0 && walk.Next())
        {
            if (walk.Element.SequenceEqual(element) && skipped-- <= 0) { found.Add(walk.Position); }
        }

        return found;
    }
}
