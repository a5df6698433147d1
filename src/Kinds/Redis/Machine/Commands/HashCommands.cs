using System.Collections.Immutable;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Hashes: fields with values.</summary>
internal static class HashCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("hdel", -3, "Fw", "1,1,1", "@1:0/1 RW delete", "2.0", "write hash fast", Delete),
        new("hexists", 3, "Fr", "1,1,1", "@1:0/1 RO none", "2.0", "read hash fast", Exists),
        new("hget", 3, "Fr", "1,1,1", "@1:0/1 RO", "2.0", "read hash fast", Get),
        new("hgetall", 2, "r", "1,1,1", "@1:0/1 RO", "2.0", "read hash slow", GetAll),
        new("hincrby", 4, "Fmw", "1,1,1", "@1:0/1 RW", "2.0", "write hash fast", Increment),
        new("hincrbyfloat", 4, "Fmw", "1,1,1", "@1:0/1 RW", "2.6", "write hash fast", IncrementByFloat),
        new("hkeys", 2, "r", "1,1,1", "@1:0/1 RO", "2.0", "read hash slow", Fields),
        new("hlen", 2, "Fr", "1,1,1", "@1:0/1 RO none", "2.0", "read hash fast", Length),
        new("hmget", -3, "Fr", "1,1,1", "@1:0/1 RO", "2.0", "read hash fast", GetSome),
        new("hmset", -4, "Fmw", "1,1,1", "@1:0/1 RW update", "2.0", "write hash fast", static call => Set(call, answersOk: true)),
        new("hrandfield", -2, "r", "1,1,1", "@1:0/1 RO", "6.2", "read hash slow", GetRandom),
        new("hscan", -3, "r", "1,1,1", "@1:0/1 RO", "2.8", "read hash slow", static call => ScanReply.Write(call, KeyType.Hash, WriteValue)),
        new("hset", -4, "Fmw", "1,1,1", "@1:0/1 RW update", "2.0", "write hash fast", static call => Set(call, answersOk: false)),
        new("hsetnx", 4, "Fmw", "1,1,1", "@1:0/1 RW insert", "2.0", "write hash fast", SetIfNew),
        new("hstrlen", 3, "Fr", "1,1,1", "@1:0/1 RO none", "3.2", "read hash fast", ValueLength),
        new("hvals", 2, "r", "1,1,1", "@1:0/1 RO", "2.0", "read hash slow", Values),
        .. HashExpiryCommands.Table,
    ];

    /// <summary>Looks up the hash that a command is about: its first argument.</summary>
    public static bool TryOpen(Call call, out Entry entry, out HashFields hash)
    {
        bool isHash = call.TryOpen(1, KeyType.Hash, out entry);
        hash = isHash ? new HashFields(call.Data, entry) : null!;
        return isHash;
    }

    /// <summary>Stores a hash after fields have gone, and tells of it.</summary>
    public static void SaveRemoval(Call call, Entry entry, HashFields hash)
    {
        hash.Save();
        call.Notify(EventKind.Hash, "hdel"u8, entry);
        if (!entry.IsThere) { call.Notify(EventKind.Generic, "del"u8, entry); }
    }

    private static void Set(Call call, bool answersOk)
    {
        if (call.Count % 2 != 0)
        {
            call.Refuse(Errors.Arity(call.Spec.Name));
            return;
        }

        if (!TryOpen(call, out Entry entry, out HashFields hash)) { return; }
        int added = 0;
        for (int i = 2; i < call.Count; i += 2)
        {
            if (hash.Put(call[i], call[i + 1])) { added++; }
        }

        Save(call, entry, hash, "hset"u8);
        if (answersOk) { call.Reply.Ok(); }
        else { call.Reply.Integer(added); }
    }

    /// <summary>Stores a hash after fields have changed, and reports an event.</summary>
    public static void Save(Call call, Entry entry, HashFields hash, ReadOnlySpan<byte> name)
    {
        entry.Head.Type = KeyType.Hash;
        hash.Save();
        call.Notify(EventKind.Hash, name, entry);
    }

    private static void SetIfNew(Call call)
    {
        if (!TryOpen(call, out Entry entry, out HashFields hash)) { return; }
        bool isNew = !hash.TryGet(call[2], out _);
        if (isNew)
        {
            hash.Put(call[2], call[3]);
            Save(call, entry, hash, "hset"u8);
        }

        call.Reply.Integer(isNew);
    }

    private static void Delete(Call call)
    {
        if (!TryOpen(call, out Entry entry, out HashFields hash)) { return; }
        int removed = 0;
        for (int i = 2; i < call.Count; i++)
        {
            if (hash.Remove(call[i])) { removed++; }
        }

        if (removed > 0) { SaveRemoval(call, entry, hash); }
        call.Reply.Integer(removed);
    }

    private static void Get(Call call)
    {
        if (TryOpen(call, out _, out HashFields hash)) { ReplyValue(call, hash, call[2]); }
    }

    private static void ReplyValue(Call call, HashFields hash, ReadOnlySpan<byte> field)
    {
        if (hash.TryGet(field, out HashValue value)) { call.Reply.Bulk(value.Bytes); }
        else { call.Reply.Null(); }
        call.Data.ReleaseValue(value.Bytes.Length);
    }

    private static void GetSome(Call call)
    {
        if (!TryOpen(call, out _, out HashFields hash)) { return; }
        call.Reply.Array(call.Count - 2);
        for (int i = 2; i < call.Count; i++) { ReplyValue(call, hash, call[i]); }
    }

    private static void Exists(Call call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out Entry entry)) { return; }
        call.Reply.Integer(entry.Head.FieldDeadline == 0
            ? new FieldMap(call.Data, entry).Has(call[2])
            : new HashFields(call.Data, entry).TryGet(call[2], out _));
    }

    private static void Length(Call call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out Entry entry)) { return; }
        call.Reply.Integer(entry.Head.Count - FieldExpiry.Of(entry).Hidden);
    }

    private static void ValueLength(Call call)
    {
        if (TryOpen(call, out _, out HashFields hash)) { call.Reply.Integer(hash.TryGet(call[2], out HashValue value) ? value.Bytes.Length : 0); }
    }

    private static void GetAll(Call call)
    {
        if (!TryOpen(call, out _, out HashFields hash)) { return; }
        call.Reply.Map(hash.Count);
        using FieldMap.Walk walk = hash.Map.All();
        while (walk.Next())
        {
            call.Reply.Bulk(walk.Field);
            WriteValue(call.Reply, walk.Value);
        }
    }

    private static void WriteValue(ReplyWriter reply, ReadOnlySpan<byte> stored) => reply.Bulk(new HashValue(stored).Bytes);

    private static void Fields(Call call)
    {
        if (!TryOpen(call, out _, out HashFields hash)) { return; }
        call.Reply.Array(hash.Count);
        using FieldMap.Walk walk = hash.Map.All();
        while (walk.Next()) { call.Reply.Bulk(walk.Field); }
    }

    private static void Values(Call call)
    {
        if (!TryOpen(call, out _, out HashFields hash)) { return; }
        call.Reply.Array(hash.Count);
        using FieldMap.Walk walk = hash.Map.All();
        while (walk.Next()) { WriteValue(call.Reply, walk.Value); }
    }

    private static void GetRandom(Call call)
    {
        if (call.Count > 2) { RandomReply.Some(call, KeyType.Hash, "WITHVALUES"u8, WriteValue); }
        else if (TryOpen(call, out _, out HashFields hash)) { RandomReply.One(call, hash.Map); }
    }

    private static void Increment(Call call)
    {
        if (!call.TryInteger(3, out long step) || !TryOpen(call, out Entry entry, out HashFields hash)) { return; }
        long value = 0;
        bool isThere = hash.TryGet(call[2], out HashValue old);
        if (isThere && !Numbers.TryInteger(old.Bytes, out value))
        {
            call.Refuse("ERR hash value is not an integer");
            return;
        }

        long sum = unchecked(value + step);
        if (((value ^ sum) & (step ^ sum)) < 0)
        {
            call.Refuse(Errors.Overflow);
            return;
        }

        Span<byte> digits = stackalloc byte[24];
        sum.TryFormat(digits, out int length, default, System.Globalization.CultureInfo.InvariantCulture);
        hash.Put(call[2], digits[..length], old.End);
        Save(call, entry, hash, "hincrby"u8);
        call.Reply.Integer(sum);
    }

    private static void IncrementByFloat(Call call)
    {
        if (!FloatIncrement.IsNumber(call, call[3]))
        {
            call.Refuse(Errors.NotAFloat);
            return;
        }

        if (FloatText.IsInfinity(call[3]))
        {
            call.Refuse("ERR value is NaN or Infinity");
            return;
        }

        if (!TryOpen(call, out Entry entry, out HashFields hash)) { return; }
        bool isThere = hash.TryGet(call[2], out HashValue old);
        if (isThere && !FloatIncrement.IsNumber(call, old.Bytes))
        {
            call.Refuse("ERR hash value is not a float");
            return;
        }

        string sum = FloatIncrement.Add(call, isThere ? old.Bytes : "0"u8, call[3]);
        if (sum.Length == 0)
        {
            call.Refuse(Errors.NotFinite);
            return;
        }

        byte[] text = Encoding.ASCII.GetBytes(sum);
        hash.Put(call[2], text, old.End);
        Save(call, entry, hash, "hincrbyfloat"u8);
        call.Reply.Bulk(text);
    }
}
