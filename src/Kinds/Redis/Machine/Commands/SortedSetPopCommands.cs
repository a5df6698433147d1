using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>Queues by score: members are taken from one end of a sorted set.</summary>
internal static class SortedSetPopCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("bzmpop", -5, "bvw", "0,0,0", "@2:n0+1 RW access delete", "7.0", "write sortedset slow blocking", static call => PopFromFirst(call, 2)),
        new("bzpopmax", -3, "Fbw", "1,-2,1", "@1:-2/1 RW access delete", "5.0", "write sortedset fast blocking", static call => WaitAndPop(call, isGreatest: true)),
        new("bzpopmin", -3, "Fbw", "1,-2,1", "@1:-2/1 RW access delete", "5.0", "write sortedset fast blocking", static call => WaitAndPop(call, isGreatest: false)),
        new("zmpop", -4, "vw", "0,0,0", "@1:n0+1 RW access delete", "7.0", "write sortedset slow", static call => PopFromFirst(call, 1)),
        new("zpopmax", -2, "Fw", "1,1,1", "@1:0/1 RW access delete", "5.0", "write sortedset fast", static call => Pop(call, isGreatest: true)),
        new("zpopmin", -2, "Fw", "1,1,1", "@1:0/1 RW access delete", "5.0", "write sortedset fast", static call => Pop(call, isGreatest: false)),
    ];

    private static void Pop(Call call, bool isGreatest)
    {
        if (call.Count > 3)
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        long count = 1;
        bool isCounted = call.Count == 3;
        if ((isCounted && !call.TryPositive(2, out count)) || !SortedSetCommands.TryOpen(call, 1, out Entry entry, out ScoreMap set)) { return; }
        count = Math.Min(count, set.Count);
        bool isNested = isCounted && call.Reply.Protocol != 2;
        call.Reply.Array(isNested ? count : 2 * count);
        Take(call, entry, set, isGreatest, count, isNested);
    }

    // ZMPOP and BZMPOP.
    private static void PopFromFirst(Call call, int at)
    {
        if (!Numbers.TryInteger(call[at], out long keys) || keys < 1)
        {
            call.Refuse(Errors.NumkeysPositive);
            return;
        }

        int end = keys < call.Count - at - 1 ? at + 1 + (int)keys : 0;
        bool isGreatest = end > 0 && call.Is(end, "MAX"u8);
        if (!isGreatest && (end == 0 || !call.Is(end, "MIN"u8)))
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        long count = 1;
        if (call.Count > end + 1)
        {
            bool isLast = call.Count == end + 3;
            bool isCount = (call.IsLegacy ? isLast : call.Count >= end + 3) && call.Is(end + 1, "COUNT"u8);
            bool isBadCount = isCount && (!Numbers.TryInteger(call[end + 2], out count) || count < 1);
            if (!isCount || isBadCount || !isLast)
            {
                call.Refuse(isBadCount ? Errors.CountPositive : Errors.Syntax);
                return;
            }
        }

        if (at == 2 && !WaitTime.Check(call, 1)) { return; }
        if (!TryFirst(call, at + 1, end, out Entry entry, out ScoreMap? set)) { return; }
        count = Math.Min(count, set.Count);
        call.Reply.Array(2);
        call.Reply.Bulk(entry.Key);
        call.Reply.Array(count);
        Take(call, entry, set, isGreatest, count, isNested: true);
    }

    // BZPOPMIN and BZPOPMAX.
    private static void WaitAndPop(Call call, bool isGreatest)
    {
        if (!WaitTime.Check(call, call.Count - 1) || !TryFirst(call, 1, call.Count - 1, out Entry entry, out ScoreMap? set)) { return; }
        call.Reply.Array(3);
        call.Reply.Bulk(entry.Key);
        Take(call, entry, set, isGreatest, 1, isNested: false);
    }

    // The first key that has members; else the reply says that there is none.
    private static bool TryFirst(Call call, int from, int end, out Entry entry, out ScoreMap set)
    {
        (entry, set) = (null!, null!);
        for (int i = from; i < end; i++)
        {
            call.Data.Begin();
            if (!SortedSetCommands.TryOpen(call, i, out entry, out set)) { return false; }
            if (entry.IsThere) { return true; }
        }

        call.Reply.NullArray();
        return false;
    }

    private static void Take(Call call, Entry entry, ScoreMap set, bool isGreatest, long count, bool isNested)
    {
        if (count == 0) { return; }
        ScoreRange.Of(set, 0, count - 1, isReversed: isGreatest).VisitInPieces(set, (member, score) =>
        {
            if (isNested) { call.Reply.Array(2); }
            call.Reply.Bulk(member);
            call.Reply.Double(score);
            return set.Remove(member);
        });
        SortedSetCommands.SaveRemoval(call, entry, set, isGreatest ? "zpopmax"u8 : "zpopmin"u8);
    }
}
