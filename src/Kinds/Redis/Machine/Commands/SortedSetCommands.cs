using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Sorted sets: members with scores.</summary>
internal static class SortedSetCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("zadd", -4, "Fmw", "1,1,1", "@1:0/1 RW update", "1.2", "write sortedset fast", static call => Add(call, increments: false)),
        new("zcard", 2, "Fr", "1,1,1", "@1:0/1 RO none", "1.2", "read sortedset fast", Count),
        new("zincrby", 4, "Fmw", "1,1,1", "@1:0/1 RW", "1.2", "write sortedset fast", static call => Add(call, increments: true)),
        new("zmscore", -3, "Fr", "1,1,1", "@1:0/1 RO", "6.2", "read sortedset fast", Scores),
        new("zrandmember", -2, "r", "1,1,1", "@1:0/1 RO", "6.2", "read sortedset slow", GetRandom),
        new("zrank", -3, "Fr", "1,1,1", "@1:0/1 RO", "2.0", "read sortedset fast", static call => Rank(call, isReversed: false)),
        new("zrem", -3, "Fw", "1,1,1", "@1:0/1 RW delete", "1.2", "write sortedset fast", Remove),
        new("zrevrank", -3, "Fr", "1,1,1", "@1:0/1 RO", "2.0", "read sortedset fast", static call => Rank(call, isReversed: true)),
        new("zscan", -3, "r", "1,1,1", "@1:0/1 RO", "2.8", "read sortedset slow", static call => ScanReply.Write(call, KeyType.SortedSet, static (reply, value) => reply.BulkDouble(ScoreMap.ScoreOf(value)))),
        new("zscore", 3, "Fr", "1,1,1", "@1:0/1 RO", "1.2", "read sortedset fast", Score),
        .. SortedSetRangeCommands.Table,
        .. SortedSetPopCommands.Table,
        .. SortedSetCombineCommands.Table,
    ];

    /// <summary>Looks up a sorted set.</summary>
    public static bool TryOpen(Call call, int index, out Entry entry, out ScoreMap set)
    {
        bool isSortedSet = call.TryOpen(index, KeyType.SortedSet, out entry);
        set = isSortedSet ? new ScoreMap(call.Data, entry) : null!;
        return isSortedSet;
    }

    /// <summary>Stores a set after members have gone, and tells of it.</summary>
    public static void SaveRemoval(Call call, Entry entry, ScoreMap set, ReadOnlySpan<byte> name)
    {
        set.Save();
        call.Notify(EventKind.SortedSet, name, entry);
        if (!entry.IsThere) { call.Notify(EventKind.Generic, "del"u8, entry); }
    }

    /// <summary>Stores a set that has taken the place of whatever was there, and answers how many members it has.</summary>
    public static void SaveResult(Call call, Entry entry, ScoreMap set, bool wasThere, ReadOnlySpan<byte> name)
    {
        long count = set.Count;
        set.Save();
        if (count > 0) { call.Notify(EventKind.SortedSet, name, entry); }
        else if (wasThere) { call.Notify(EventKind.Generic, "del"u8, entry); }
        call.Reply.Integer(count);
    }

    private static void Add(Call call, bool increments)
    {
        if (!ScoreCondition.TryRead(call, increments, out ScoreCondition condition, out int at)) { return; }
        double[] scores = new double[(call.Count - at) / 2];
        for (int i = 0; i < scores.Length; i++)
        {
            if (!call.TryFloat(at + (2 * i), out scores[i])) { return; }
        }

        if (!TryOpen(call, 1, out Entry entry, out ScoreMap set)) { return; }
        int added = 0;
        int changed = 0;
        double? result = null;
        for (int i = 0; i < scores.Length; i++)
        {
            ReadOnlySpan<byte> member = call[at + (2 * i) + 1];
            bool isThere = set.TryGet(member, out double old);
            double score = scores[i] + (condition.Increments && isThere ? old : 0);
            if (double.IsNaN(score))
            {
                call.Refuse("ERR resulting score is not a number (NaN)"); // Only an increment can: there is but one.
                return;
            }

            if (!condition.Allows(isThere, old, score)) { continue; }
            result = isThere || call.IsLegacy ? score : scores[i]; // The reply keeps the sign of -0.

            // Older entries look the member up again, since that row counts toward the limit of a script.
            if (call.Data.Level < FeatureLevel.FewerRowReads) { set.TryGet(member, out _); }
            if (set.Put(member, score, isThere, old)) { added++; }
            else if (old != score) { changed++; }
        }

        if (added + changed > 0)
        {
            entry.Head.Type = KeyType.SortedSet;
            set.Save();
            call.Notify(EventKind.SortedSet, condition.Increments ? "zincr"u8 : "zadd"u8, entry);
        }

        if (!condition.Increments) { call.Reply.Integer(added + (condition.CountsChanged ? changed : 0)); }
        else if (result is { } sum) { call.Reply.Double(sum); }
        else { call.Reply.Null(); }
    }

    private static void Remove(Call call)
    {
        if (!TryOpen(call, 1, out Entry entry, out ScoreMap set)) { return; }
        int removed = 0;
        for (int i = 2; i < call.Count; i++)
        {
            if (set.Remove(call[i])) { removed++; }
        }

        if (removed > 0) { SaveRemoval(call, entry, set, "zrem"u8); }
        call.Reply.Integer(removed);
    }

    private static void Count(Call call)
    {
        if (call.TryOpen(1, KeyType.SortedSet, out Entry entry)) { call.Reply.Integer(entry.Head.Count); }
    }

    private static void Score(Call call)
    {
        if (TryOpen(call, 1, out _, out ScoreMap set)) { ReplyScore(call, set, call[2]); }
    }

    private static void Scores(Call call)
    {
        if (!TryOpen(call, 1, out _, out ScoreMap set)) { return; }
        call.Reply.Array(call.Count - 2);
        for (int i = 2; i < call.Count; i++) { ReplyScore(call, set, call[i]); }
    }

    private static void ReplyScore(Call call, ScoreMap set, ReadOnlySpan<byte> member)
    {
        if (set.TryGet(member, out double score)) { call.Reply.Double(score); }
        else { call.Reply.Null(); }
    }

    private static void Rank(Call call, bool isReversed)
    {
        bool withScore = call.Count > 3;
        if (withScore && (call.IsLegacy || call.Count > 4 || !call.Is(3, "WITHSCORE"u8)))
        {
            call.Refuse(call.IsLegacy || call.Count > 4 ? Errors.Arity(call.Spec.Name) : Errors.Syntax);
            return;
        }

        if (!TryOpen(call, 1, out _, out ScoreMap set)) { return; }
        if (!set.TryGet(call[2], out double score))
        {
            if (withScore) { call.Reply.NullArray(); }
            else { call.Reply.Null(); }
            return;
        }

        long rank = set.Rank(score, call[2]);
        if (withScore) { call.Reply.Array(2); }
        call.Reply.Integer(isReversed ? set.Count - 1 - rank : rank);
        if (withScore) { call.Reply.Double(score); }
    }

    private static void GetRandom(Call call)
    {
        if (call.Count > 2) { RandomReply.Some(call, KeyType.SortedSet, "WITHSCORES"u8, static (reply, value) => reply.Double(ScoreMap.ScoreOf(value))); }
        else if (TryOpen(call, 1, out _, out ScoreMap set)) { RandomReply.One(call, set.Map); }
    }
}
