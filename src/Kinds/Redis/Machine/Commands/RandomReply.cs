using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>What HRANDFIELD, SRANDMEMBER and ZRANDMEMBER have in common: one of chance; so many different ones; or, of a negative count, so many that may repeat.</summary>
internal static class RandomReply
{
    // Ours: in Redis a short command can ask for more than the memory holds.
    private const int MostRepeating = 1_000_000;

    /// <summary>Answers one field, or null.</summary>
    public static void One(Call call, FieldMap map)
    {
        if (map.Count == 0) { call.Reply.Null(); }
        else { call.Reply.Bulk(RandomFields.One(map, call.Random).Field); }
    }

    /// <summary>Answers as many as the second argument says.</summary>
    /// <param name="call">The call.</param>
    /// <param name="type">What the key has to be.</param>
    /// <param name="option">A word that asks for values too; empty: there is none.</param>
    /// <param name="value">Writes a value.</param>
    public static void Some(Call call, KeyType type, ReadOnlySpan<byte> option = default, Action<ReplyWriter, ReadOnlySpan<byte>>? value = null)
    {
        if (!call.TryInteger(2, out long count)) { return; }
        if (count == long.MinValue)
        {
            call.Refuse(Errors.NotNegatable);
            return;
        }

        bool hasValues = call.Count == 4 && !option.IsEmpty && call.Is(3, option);
        if (call.Count > 3 && !hasValues)
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        bool redisRefuses = hasValues && count is < -long.MaxValue / 2 or > long.MaxValue / 2;
        if (redisRefuses || count < -MostRepeating)
        {
            bool namesLimit = !redisRefuses && call.Data.Level >= FeatureLevel.BoundedRedis;
            string limit = namesLimit ? $": the limit for a negative count is {MostRepeating}" : "";
            call.RefuseAtLimit(Errors.OutOfRange + limit, redisRefuses);
            return;
        }

        if (!call.TryOpen(1, type, out Entry entry)) { return; }
        var map = new FieldMap(call.Data, entry);
        long answered = map.Count == 0 ? 0 : count < 0 ? -count : Math.Min(count, map.Count);
        ReplyWriter reply = call.Reply;
        if (hasValues) { reply.Pairs(answered); }
        else { reply.Array(answered); }
        if (answered == 0) { return; }
        if (count >= map.Count)
        {
            using FieldMap.Walk walk = map.All();
            while (walk.Next()) { Write(walk.Field, walk.Value); }
            return;
        }

        IReadOnlyList<(byte[] Field, byte[] Value)> chosen = count < 0 ? RandomFields.Repeating(map, call.Random, (int)-count) : RandomFields.Different(map, call.Random, count);
        foreach ((byte[] field, byte[] stored) in chosen) { Write(field, stored); }

        void Write(ReadOnlySpan<byte> field, ReadOnlySpan<byte> stored)
        {
            if (hasValues) { reply.Pair(); }
            reply.Bulk(field);
            if (hasValues) { value!(reply, stored); }
        }
    }
}
