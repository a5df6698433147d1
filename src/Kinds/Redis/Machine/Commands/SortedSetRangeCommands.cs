using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Members of a sorted set by index, by score or by name: to be read, counted, removed or stored.</summary>
internal static class SortedSetRangeCommands
{
    private const int MaxFewMembers = 8; // A walk counts so many faster than two ranks do.

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("zcount", 4, "Fr", "1,1,1", "@1:0/1 RO", "2.0", "read sortedset fast", static call => Count(call, RangeKind.Score)),
        new("zlexcount", 4, "Fr", "1,1,1", "@1:0/1 RO", "2.8.9", "read sortedset fast", static call => Count(call, RangeKind.Name)),
        new("zrange", -4, "r", "1,1,1", "@1:0/1 RO", "1.2", "read sortedset slow", static call => Range(call, null, null)),
        new("zrangebylex", -4, "r", "1,1,1", "@1:0/1 RO", "2.8.9", "read sortedset slow", static call => Range(call, RangeKind.Name, false)),
        new("zrangebyscore", -4, "r", "1,1,1", "@1:0/1 RO", "1.0.5", "read sortedset slow", static call => Range(call, RangeKind.Score, false)),
        new("zrangestore", -5, "mw", "1,2,1", "@1:0/1 OW; @2:0/1 RO", "6.2", "write sortedset slow", Store),
        new("zremrangebylex", 4, "w", "1,1,1", "@1:0/1 RW delete", "2.8.9", "write sortedset slow", static call => Remove(call, RangeKind.Name, "zremrangebylex"u8)),
        new("zremrangebyrank", 4, "w", "1,1,1", "@1:0/1 RW delete", "2.0", "write sortedset slow", static call => Remove(call, RangeKind.Index, "zremrangebyrank"u8)),
        new("zremrangebyscore", 4, "w", "1,1,1", "@1:0/1 RW delete", "1.2", "write sortedset slow", static call => Remove(call, RangeKind.Score, "zremrangebyscore"u8)),
        new("zrevrange", -4, "r", "1,1,1", "@1:0/1 RO", "1.2", "read sortedset slow", static call => Range(call, RangeKind.Index, true)),
        new("zrevrangebylex", -4, "r", "1,1,1", "@1:0/1 RO", "2.8.9", "read sortedset slow", static call => Range(call, RangeKind.Name, true)),
        new("zrevrangebyscore", -4, "r", "1,1,1", "@1:0/1 RO", "2.2", "read sortedset slow", static call => Range(call, RangeKind.Score, true)),
    ];

    // What is not said by the command's name is null.
    private static void Range(Call call, RangeKind? kind, bool? isReversed)
    {
        if (!RangeRequest.TryRead(call, 2, kind, isReversed, stores: false, out RangeRequest request)) { return; }
        if (!SortedSetCommands.TryOpen(call, 1, out _, out ScoreMap set)) { return; }
        int begin = call.Reply.BeginArray();
        long count = 0;
        request.In(set).Visit(set, (member, score) =>
        {
            if (request.HasScores) { call.Reply.Pair(); }
            call.Reply.Bulk(member);
            if (request.HasScores) { call.Reply.Double(score); }
            count++;
            return true;
        });
        call.Reply.EndArray(begin, request.HasScores && call.Reply.Protocol == 2 ? 2 * count : count);
    }

    private static void Count(Call call, RangeKind kind)
    {
        if (!RangeRequest.TryRead(call, 2, kind, isReversed: false, stores: false, out RangeRequest request)) { return; }
        if (SortedSetCommands.TryOpen(call, 1, out _, out ScoreMap set)) { call.Reply.Integer(request.In(set).Count(set)); }
    }

    private static void Remove(Call call, RangeKind kind, ReadOnlySpan<byte> name)
    {
        if (!RangeRequest.TryRead(call, 2, kind, isReversed: false, stores: false, out RangeRequest request)) { return; }
        if (!SortedSetCommands.TryOpen(call, 1, out Entry entry, out ScoreMap set)) { return; }
        ScoreRange range = request.In(set);
        (MemberPiece? few, long count) = FindFew(set, range) ?? (null, range.Count(set));
        call.Reply.Integer(count);
        if (count == 0) { return; }
        if (count == set.Count)
        {
            call.Data.Delete(entry);
            call.Notify(EventKind.SortedSet, name, entry);
            call.Notify(EventKind.Generic, "del"u8, entry);
            return;
        }

        if (few is null) { range.VisitInPieces(set, (member, _) => set.Remove(member)); }
        else { few.Visit((member, _) => set.Remove(member)); }
        SortedSetCommands.SaveRemoval(call, entry, set, name);
    }

    // Returns null if the range has more members, or long ones.
    private static (MemberPiece?, long)? FindFew(ScoreMap set, ScoreRange range)
    {
        if (set.Map.Data.Level < FeatureLevel.FewerRowReads) { return null; }
        (var piece, long count, bool fits) = (new MemberPiece(set.Budgets, set.Map.Entry.TakeBuffer()), 0, true);
        range.Visit(set, (member, score) => fits = ++count <= MaxFewMembers && piece.Add(member, score));
        return fits ? (piece, count) : null;
    }

    private static void Store(Call call)
    {
        if (!RangeRequest.TryRead(call, 3, kind: null, isReversed: null, stores: true, out RangeRequest request)) { return; }
        if (!SortedSetCommands.TryOpen(call, 2, out _, out ScoreMap set)) { return; }
        Entry entry = call.Open(1);
        bool wasThere = entry.IsThere;
        ScoreMap result = ScoreMap.Anew(call.Data, entry);
        request.In(set).VisitInPieces(set, result.Put);
        SortedSetCommands.SaveResult(call, entry, result, wasThere, "zrangestore"u8);
    }
}
