using System.Collections.Immutable;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Strings: values, counters, parts of them.</summary>
internal static class StringCommands
{
    /// <summary>The maximum number of bytes of a string that one command may return or write.</summary>
    public const int MostBytes = 16 * 1024 * 1024;

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("append", 3, "Fmw", "1,1,1", "@1:0/1 RW insert", "2.0", "write string fast", Append),
        new("decr", 2, "Fmw", "1,1,1", "@1:0/1 RW", "1.0", "write string fast", static call => Add(call, -1)),
        new("decrby", 3, "Fmw", "1,1,1", "@1:0/1 RW", "1.0", "write string fast", DecrementBy),
        new("get", 2, "Fr", "1,1,1", "@1:0/1 RO", "1.0", "read string fast", Get),
        new("getdel", 2, "Fw", "1,1,1", "@1:0/1 RW access delete", "6.2", "write string fast", GetDelete),
        new("getex", -2, "Fw", "1,1,1", "@1:0/1 RW", "6.2", "write string fast", GetExpire),
        new("getrange", 4, "r", "1,1,1", "@1:0/1 RO", "2.4", "read string slow", GetRange),
        new("getset", 3, "Fmw", "1,1,1", "@1:0/1 RW", "1.0", "write string fast", GetSet),
        new("incr", 2, "Fmw", "1,1,1", "@1:0/1 RW", "1.0", "write string fast", static call => Add(call, 1)),
        new("incrby", 3, "Fmw", "1,1,1", "@1:0/1 RW", "1.0", "write string fast", IncrementBy),
        new("incrbyfloat", 3, "Fmw", "1,1,1", "@1:0/1 RW", "2.6", "write string fast", IncrementByFloat),
        new("lcs", -3, "r", "1,2,1", "@1:1/1 RO", "7.0", "read string slow", CommonSubsequence.Run),
        new("mget", -2, "Fr", "1,-1,1", "@1:-1/1 RO", "1.0", "read string fast", GetMany),
        new("mset", -3, "mw", "1,-1,2", "@1:-1/2 OW", "1.0.1", "write string slow", static call => SetMany(call, onlyNew: false)),
        new("msetnx", -3, "mw", "1,-1,2", "@1:-1/2 OW insert", "1.0.1", "write string slow", static call => SetMany(call, onlyNew: true)),
        new("psetex", 4, "mw", "1,1,1", "@1:0/1 OW", "2.6", "write string slow", static call => SetExpiring(call, 1)),
        new("set", -3, "mw", "1,1,1", "@1:0/1 RW access update variable_flags", "1.0", "write string slow", SetWithOptions),
        new("setex", 4, "mw", "1,1,1", "@1:0/1 OW", "2.0", "write string slow", static call => SetExpiring(call, 1000)),
        new("setnx", 3, "Fmw", "1,1,1", "@1:0/1 OW insert", "1.0", "write string fast", SetIfNew),
        new("setrange", 4, "mw", "1,1,1", "@1:0/1 RW update", "2.2", "write string slow", SetRange),
        new("strlen", 2, "Fr", "1,1,1", "@1:0/1 RO none", "2.2", "read string fast", Length),
        new("substr", 4, "r", "1,1,1", "@1:0/1 RO", "1.0", "read string slow", GetRange),
    ];

    /// <summary>Replaces the value of a key with a string, and keeps its expiry.</summary>
    public static void Store(Call call, Entry entry, ReadOnlySpan<byte> value)
    {
        KeyHead old = entry.Head;
        entry.Head = new KeyHead { Type = KeyType.String, Deadline = old.Deadline, ExpiresAt = old.ExpiresAt };
        call.Data.Save(entry, value);
    }

    private static void Get(Call call)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        ReplyValue(call, entry);
    }

    private static void ReplyValue(Call call, Entry entry)
    {
        if (!entry.IsThere) { call.Reply.Null(); }
        else if (entry.Head.Rows == 0) { call.Reply.Bulk(entry.Body); }
        else { entry.AsString().Reply(call.Reply, 0, (int)entry.Head.Count); }
    }

    private static void GetMany(Call call)
    {
        call.Reply.Array(call.Count - 1);
        for (int i = 1; i < call.Count; i++)
        {
            call.Data.Begin(); // Each is done with at once, however many there are.
            Entry entry = call.Open(i);
            if (!entry.IsThere || entry.Head.Type != KeyType.String) { call.Reply.Null(); }
            else if (call.Reply.IsOverfull && call.Data.Store is IReadView)
            {
                // The reply is only measured. Replicas cannot skip the value, because they must count the same rows.
                call.Reply.ReserveBulk(entry.StringLength);
            }
            else
            {
                int begin = call.Reply.Bytes.Length;
                ReplyValue(call, entry);
                call.Data.ReleaseValue(call.Reply.Bytes.Length - begin);
            }
        }
    }

    private static void GetDelete(Call call)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        ReplyValue(call, entry);
        if (call.Data.Delete(entry)) { call.Notify(EventKind.Generic, "del"u8, entry); }
    }

    private static void GetSet(Call call)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        ReplyValue(call, entry);
        SetEnding(call, entry, call[2], expiry: null);
    }

    private static void GetExpire(Call call)
    {
        var option = default(ExpiryOption);
        bool persists = false;
        for (int i = 2; i < call.Count; i++)
        {
            if (!option.IsGiven && !(persists && call.IsLegacy) && call.Is(i, "PERSIST"u8)) { persists = true; }
            else if (!persists && option.TryTake(call, i))
            {
                i++;
                if (call.IsLegacy && !option.TryRead(call, out _)) { return; }
            }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        Expiry? expiry = null;
        if (entry.IsThere && !option.TryRead(call, out expiry)) { return; }
        ReplyValue(call, entry);
        if (!entry.IsThere) { return; }
        if (expiry is { IsPast: true })
        {
            call.Data.Delete(entry);
            call.Notify(EventKind.Generic, "del"u8, entry);
        }
        else if (expiry is { } end)
        {
            end.ApplyTo(ref entry.Head);
            call.Data.Save(entry);
            call.Notify(EventKind.Generic, "expire"u8, entry);
        }
        else if (persists && entry.Head.Deadline != 0)
        {
            Expiry.Clear(ref entry.Head);
            call.Data.Save(entry);
            call.Notify(EventKind.Generic, "persist"u8, entry);
        }
    }

    private static void SetWithOptions(Call call)
    {
        var option = default(ExpiryOption);
        bool keepsExpiry = false;
        bool onlyNew = false;
        bool onlyOld = false;
        bool answersOld = false;
        ValueCondition? condition = null;
        for (int i = 3; i < call.Count; i++)
        {
            if (call.Is(i, "NX"u8) && !onlyOld) { onlyNew = true; }
            else if (call.Is(i, "XX"u8) && !onlyNew) { onlyOld = true; }
            else if (call.Is(i, "GET"u8)) { answersOld = true; }
            else if (call.Is(i, "KEEPTTL"u8) && !option.IsGiven) { keepsExpiry = true; }
            else if (!keepsExpiry && option.TryTake(call, i))
            {
                i++;
                if (call.IsLegacy && !option.TryRead(call, out _)) { return; }
            }
            else if (!onlyNew && !onlyOld && ValueCondition.Read(call, i, condition) is { } given)
            {
                condition = given;
                i++;
            }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (!option.TryRead(call, out Expiry? expiry)) { return; }
        Entry entry = call.Open(1);
        bool holds = onlyNew ? !entry.IsThere : !onlyOld || entry.IsThere;
        if (holds && condition?.TryEvaluate(call, entry, out holds) == false) { return; }
        if (answersOld)
        {
            if (!call.Check(entry, KeyType.String)) { return; }
            ReplyValue(call, entry);
        }

        if (!holds)
        {
            if (!answersOld) { call.Reply.Null(); }
            return;
        }

        SetEnding(call, entry, call[2], expiry, keepsExpiry);
        if (!answersOld) { call.Reply.Ok(); }
    }

    /// <summary>Replaces a key with a string. An expiry in the past deletes the key instead.</summary>
    public static void SetEnding(
        Call call, Entry entry, ReadOnlySpan<byte> value, Expiry? expiry, bool keepsExpiry = false)
    {
        if (expiry is { IsPast: true })
        {
            if (call.Data.Delete(entry)) { call.Notify(EventKind.Generic, "del"u8, entry); }
            return;
        }

        KeyHead old = entry.Head;
        entry.Head = new KeyHead { Type = KeyType.String };
        if (keepsExpiry) { (entry.Head.Deadline, entry.Head.ExpiresAt) = (old.Deadline, old.ExpiresAt); }
        expiry?.ApplyTo(ref entry.Head);
        call.Data.Save(entry, value);
        call.Notify(EventKind.String, "set"u8, entry);
        if (expiry is not null) { call.Notify(EventKind.Generic, "expire"u8, entry); }
    }

    private static void SetExpiring(Call call, int unit)
    {
        if (Expiry.Read(call, 2, unit, isAbsolute: false) is not { } expiry) { return; }
        SetEnding(call, call.Open(1), call[3], expiry);
        call.Reply.Ok();
    }

    private static void SetIfNew(Call call)
    {
        Entry entry = call.Open(1);
        bool isNew = !entry.IsThere;
        if (isNew) { SetEnding(call, entry, call[2], expiry: null); }
        call.Reply.Integer(isNew);
    }

    private static void SetMany(Call call, bool onlyNew)
    {
        if (call.Count % 2 == 0)
        {
            call.Refuse(Errors.Arity(call.Spec.Name));
            return;
        }

        for (int i = 1; onlyNew && i < call.Count; i += 2)
        {
            call.Data.Begin();
            if (!call.Open(i).IsThere) { continue; }
            call.Reply.Integer(false);
            return;
        }

        for (int i = 1; i < call.Count; i += 2)
        {
            call.Data.Begin();
            SetEnding(call, call.Open(i), call[i + 1], expiry: null);
        }

        if (onlyNew) { call.Reply.Integer(true); }
        else { call.Reply.Ok(); }
    }

    private static void Append(Call call)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        StringValue old = entry.AsString();
        long end = old.Length + (long)call[2].Length;
        if (end > StringValue.MaxLength(call.Data))
        {
            call.RefuseAtLimit(Errors.TooLong, redisRefuses: end > BitmapCommands.MostBits / 8);
            return;
        }

        int length = old.Write(old.Length, call[2]);
        call.Notify(EventKind.String, "append"u8, entry);
        call.Reply.Integer(length);
    }

    private static void Length(Call call)
    {
        if (call.TryOpen(1, KeyType.String, out Entry entry)) { call.Reply.Integer(entry.StringLength); }
    }

    private static void GetRange(Call call)
    {
        if (!call.TryInteger(2, out long start) || !call.TryInteger(3, out long end) || !call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        StringValue value = entry.AsString();
        bool isBackwards = start < 0 && end < 0 && start > end;
        start = Math.Max(0, start < 0 ? start + value.Length : start);
        end = Math.Min(value.Length - 1, Math.Max(0, end < 0 ? end + value.Length : end));
        if (isBackwards || start > end) { call.Reply.Bulk(""u8); }
        else { value.Reply(call.Reply, (int)start, (int)(end - start + 1)); }
    }

    private static void SetRange(Call call)
    {
        if (!call.TryInteger(2, out long offset)) { return; }
        if (offset < 0)
        {
            call.Refuse("ERR offset is out of range");
            return;
        }

        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        StringValue old = entry.AsString();
        ReadOnlySpan<byte> part = call[3];
        if (part.IsEmpty)
        {
            call.Reply.Integer(old.Length);
            return;
        }

        if (offset > StringValue.MaxLength(call.Data) - part.Length)
        {
            call.RefuseAtLimit(Errors.TooLong, redisRefuses: offset > (BitmapCommands.MostBits / 8) - part.Length);
            return;
        }

        int length = old.Write((int)offset, part);
        call.Notify(EventKind.String, "setrange"u8, entry);
        call.Reply.Integer(length);
    }

    private static void IncrementBy(Call call)
    {
        if (call.TryInteger(2, out long step)) { Add(call, step); }
    }

    private static void DecrementBy(Call call)
    {
        if (!call.TryInteger(2, out long step)) { return; }
        if (step == long.MinValue) { call.Refuse("ERR decrement would overflow"); }
        else { Add(call, -step); }
    }

    private static void Add(Call call, long step)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        long value = 0;
        if (entry.IsThere && !Numbers.TryInteger(entry.Body, out value)) // A string with rows is too long.
        {
            call.Refuse(Errors.NotAnInteger);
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
        Store(call, entry, digits[..length]);
        call.Notify(EventKind.String, "incrby"u8, entry);
        call.Reply.Integer(sum);
    }

    private static void IncrementByFloat(Call call)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        ReadOnlySpan<byte> value = entry.IsThere ? entry.AsString().Body : "0"u8;
        if (!FloatIncrement.IsNumber(call, value) || !FloatIncrement.IsNumber(call, call[2]))
        {
            call.Refuse(Errors.NotAFloat);
            return;
        }

        string sum = FloatIncrement.Add(call, value, call[2]);
        if (sum.Length == 0)
        {
            call.Refuse(Errors.NotFinite);
            return;
        }

        byte[] text = Encoding.ASCII.GetBytes(sum);
        Store(call, entry, text);
        call.Notify(EventKind.String, "incrbyfloat"u8, entry);
        call.Reply.Bulk(text);
    }
}
