using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Keys, whatever they hold: removal, names, deadlines, what there is.</summary>
internal static class KeyCommands
{
    private const int CopiedAtOnce = 256 * 1024; // Bytes.
    private const int MostClockDifference = 100; // Milliseconds.

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("copy", -3, "mw", "1,2,1", "@1:0/1 RO; @2:0/1 OW", "6.2", "keyspace write slow", Copy),
        new("del", -2, "w", "1,-1,1", "@1:-1/1 RM", "1.0", "keyspace write slow", Delete),
        new("exists", -2, "Fr", "1,-1,1", "@1:-1/1 RO none", "1.0", "keyspace read fast", CountExisting),
        new("expire", -3, "Fw", "1,1,1", "@1:0/1 RW update", "1.0", "keyspace write fast", static call => Expire(call, 1000, isAbsolute: false)),
        new("expireat", -3, "Fw", "1,1,1", "@1:0/1 RW update", "1.2", "keyspace write fast", static call => Expire(call, 1000, isAbsolute: true)),
        new("expiretime", 2, "Fr", "1,1,1", "@1:0/1 RO", "7.0", "keyspace read fast", static call => ExpireTime(call, 1000)),
        new("keys", 2, "r", "0,0,0", "-", "1.0", "keyspace read slow dangerous", Keys),
        new("move", 3, "Fw", "1,1,1", "@1:0/1 RW", "1.0", "keyspace write fast", Move),
        new("object", -2, "", "0,0,0", "-", "2.2.3", "slow", static call => call.Refuse(Errors.Syntax)),
        new("object|encoding", 3, "r", "2,2,1", "@2:0/1 RO none", "2.2.3", "keyspace read slow", static call => Inspect(call, ReplyEncoding)),
        new("object|freq", 3, "r", "2,2,1", "@2:0/1 RO none", "4.0", "keyspace read slow", static call => Inspect(call, static (call, _) => call.Refuse(NoFrequency))),
        new("object|help", 2, "lt", "0,0,0", "-", "6.2", "keyspace slow", ObjectHelp),
        new("object|idletime", 3, "r", "2,2,1", "@2:0/1 RO none", "2.2.3", "keyspace read slow", static call => Inspect(call, static (call, _) => call.Reply.Integer(0))),
        new("object|refcount", 3, "r", "2,2,1", "@2:0/1 RO none", "2.2.3", "keyspace read slow", static call => Inspect(call, static (call, _) => call.Reply.Integer(1))),
        new("persist", 2, "Fw", "1,1,1", "@1:0/1 RW update", "2.2", "keyspace write fast", Persist),
        new("pexpire", -3, "Fw", "1,1,1", "@1:0/1 RW update", "2.6", "keyspace write fast", static call => Expire(call, 1, isAbsolute: false)),
        new("pexpireat", -3, "Fw", "1,1,1", "@1:0/1 RW update", "2.6", "keyspace write fast", static call => Expire(call, 1, isAbsolute: true)),
        new("pexpiretime", 2, "Fr", "1,1,1", "@1:0/1 RO", "7.0", "keyspace read fast", static call => ExpireTime(call, 1)),
        new("pttl", 2, "Fr", "1,1,1", "@1:0/1 RO", "2.6", "keyspace read fast", static call => TimeToLive(call, 1)),
        new("randomkey", 1, "r", "0,0,0", "-", "1.0", "keyspace read slow", RandomKey),
        new("rename", 3, "w", "1,2,1", "@1:0/1 RW access delete; @2:0/1 OW", "1.0", "keyspace write slow", static call => Rename(call, onlyNew: false)),
        new("renamenx", 3, "Fw", "1,2,1", "@1:0/1 RW access delete; @2:0/1 OW insert", "1.0", "keyspace write fast", static call => Rename(call, onlyNew: true)),
        new("scan", -2, "r", "0,0,0", "-", "2.8", "keyspace read slow", Scan),
        new("touch", -2, "Fr", "1,-1,1", "@1:-1/1 RO none", "3.2.1", "keyspace read fast", CountExisting),
        new("ttl", 2, "Fr", "1,1,1", "@1:0/1 RO", "1.0", "keyspace read fast", static call => TimeToLive(call, 1000)),
        new("type", 2, "Fr", "1,1,1", "@1:0/1 RO none", "1.0", "keyspace read fast", Type),
        new("unlink", -2, "Fw", "1,-1,1", "@1:-1/1 RM", "4.0", "keyspace write fast", Delete),
    ];

    private const string NoFrequency =
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.";

    /// <summary>Reads the options COUNT and MATCH of SCAN and its kin, and the cursor.</summary>
    /// <param name="call">The call.</param>
    /// <param name="at">Where the cursor stands.</param>
    /// <param name="takesType">True if TYPE is an option too.</param>
    /// <param name="scan">What was asked for.</param>
    public static bool TryReadScan(Call call, int at, bool takesType, out ScanRequest scan)
    {
        scan = new ScanRequest { Count = 10 };
        if (!TryReadCursor(call, at, out scan.Cursor)) { return false; }
        for (int i = at + 1; i < call.Count; i += 2)
        {
            if (!call.IsLegacy && call.Is(i, "NOVALUES"u8))
            {
                if (call.Spec.Name != "hscan") { return call.Refuse("ERR NOVALUES option can only be used in HSCAN"); }
                scan.OmitsValues = true;
                i--;
            }
            else if (i + 1 == call.Count) { return call.Refuse(Errors.Syntax); }
            else if (call.Is(i, "COUNT"u8))
            {
                if (!call.TryInteger(i + 1, out long count)) { return false; }
                if (count < 1) { return call.Refuse(Errors.Syntax); }
                scan.Count = Math.Min(count, call.Data.Budgets.ScannedKeys);
            }
            else if (call.Is(i, "MATCH"u8))
            {
                scan.Match = call.Words.Memory(i + 1);
                scan.HasPattern = !call.IsLegacy || !scan.Match.IsEmpty;
            }
            else if (takesType && call.Is(i, "TYPE"u8)) { scan.Type = call.Words.Memory(i + 1); }
            else { return call.Refuse(Errors.Syntax); }
        }

        return true;
    }

    /// <summary>Reads the cursor of SCAN and its kin.</summary>
    public static bool TryReadCursor(Call call, int at, out ulong cursor) =>
        ulong.TryParse(call[at], NumberStyles.None, CultureInfo.InvariantCulture, out cursor) || call.Refuse(Errors.InvalidCursor);

    /// <summary>The time left of a key in milliseconds; -1: it has no end.</summary>
    /// <remarks>By the deadline, which moves in ticks. While the wall clock agrees with it but for these, that one tells: a client expects to see what it has asked for.</remarks>
    public static long Left(Dataset data, in KeyHead head)
    {
        if (head.Deadline == 0) { return -1; }
        long left = Expiry.Left(data, head.Deadline);
        long byWall = head.ExpiresAt - data.UnixTime;
        if (data.Clock == 0) { return Math.Max(0, byWall); } // Of a view that is not asked to be the newest, nobody knows the clock.
        return byWall >= 0 && Math.Abs(left - byWall) <= MostClockDifference ? byWall : left;
    }

    private static void Delete(Call call)
    {
        int deleted = 0;
        for (int i = 1; i < call.Count; i++)
        {
            call.Data.Begin();
            Entry entry = call.Open(i);
            if (!call.Data.Delete(entry)) { continue; }
            deleted++;
            call.Notify(EventKind.Generic, "del"u8, entry);
        }

        call.Reply.Integer(deleted);
    }

    private static void CountExisting(Call call)
    {
        int found = 0;
        for (int i = 1; i < call.Count; i++)
        {
            call.Data.Begin();
            if (call.Open(i).IsThere) { found++; }
        }

        call.Reply.Integer(found);
    }

    private static void Type(Call call) => call.Reply.Simple(KeyTypes.Name(call.Open(1).Head.Type));

    private static void Expire(Call call, int unit, bool isAbsolute)
    {
        if (!call.IsLegacy && !ExpiryCondition.TryRead(call, 3, call.Count, out _)) { return; }
        if (!call.TryInteger(2, out long value)) { return; }
        if (Expiry.From(call.Data, value, unit, isAbsolute) is not { } expiry)
        {
            call.Refuse(Errors.InvalidExpiry(call.Spec.Name));
            return;
        }

        if (!ExpiryCondition.TryRead(call, 3, call.Count, out ExpiryCondition condition)) { return; }
        Entry entry = call.Open(1);
        var old = new Expiry(entry.Head.Deadline, entry.Head.ExpiresAt, IsPast: false);
        if (!entry.IsThere || !condition.Allows(call.Data, old, expiry))
        {
            call.Reply.Integer(false);
            return;
        }

        if (expiry.IsPast)
        {
            call.Data.Delete(entry);
            call.Notify(EventKind.Generic, "del"u8, entry);
        }
        else
        {
            expiry.ApplyTo(ref entry.Head);
            call.Data.Save(entry);
            call.Notify(EventKind.Generic, "expire"u8, entry);
        }

        call.Reply.Integer(true);
    }

    private static void Persist(Call call)
    {
        Entry entry = call.Open(1);
        bool hasEnd = entry.Head.Deadline != 0;
        if (hasEnd)
        {
            Expiry.Clear(ref entry.Head);
            call.Data.Save(entry);
            call.Notify(EventKind.Generic, "persist"u8, entry);
        }

        call.Reply.Integer(hasEnd);
    }

    private static void TimeToLive(Call call, int unit)
    {
        Entry entry = call.Open(1);
        long left = Left(call.Data, entry.Head);
        call.Reply.Integer(!entry.IsThere ? -2 : left < 0 ? -1 : Rounded(left, unit));
    }

    private static void ExpireTime(Call call, int unit)
    {
        Entry entry = call.Open(1);
        call.Reply.Integer(!entry.IsThere ? -2 : entry.Head.Deadline == 0 ? -1 : Rounded(entry.Head.ExpiresAt, unit));
    }

    // To the nearest unit, whatever the time.
    private static long Rounded(long milliseconds, int unit) => (milliseconds / unit) + (unit > 1 && milliseconds % unit >= unit / 2 ? 1 : 0);

    private static void Rename(Call call, bool onlyNew)
    {
        Entry from = call.Open(1);
        if (!from.IsThere)
        {
            call.Refuse(Errors.NoSuchKey);
            return;
        }

        bool isSame = call[1].SequenceEqual(call[2]);
        Entry to = call.Open(2);
        bool isDone = !isSame && !(onlyNew && to.IsThere);
        if (isDone)
        {
            if (from.Slot == to.Slot || !from.Shard.IsSharded) { call.Data.Move(from, to); }
            else
            {
                CopyValue(call.Data, from, to);
                call.Data.Delete(from);
            }

            call.Notify(EventKind.Generic, "rename_from"u8, from);
            call.Notify(EventKind.Generic, "rename_to"u8, to);
        }

        if (onlyNew) { call.Reply.Integer(isDone); }
        else { call.Reply.Ok(); }
    }

    /// <summary>Reads the number of a database.</summary>
    public static bool TryDatabase(Call call, int index, out int database)
    {
        database = 0;
        if (!call.TryInteger(index, out long value)) { return false; }
        if (!call.IsLegacy && value is < int.MinValue or > int.MaxValue)
        {
            return call.Refuse("ERR value is out of range, value must between -2147483648 and 2147483647");
        }

        database = (int)Math.Clamp(value, -1, StateHead.Databases);
        return value is >= 0 and < StateHead.Databases || call.Refuse(Errors.DatabaseRange);
    }

    private static void Move(Call call)
    {
        if (!TryDatabase(call, 2, out int database)) { return; }
        if (database == call.Data.Database)
        {
            call.Refuse(Errors.SameObject);
            return;
        }

        Entry from = call.Open(1);
        Entry to = call.Data.Open(database, call.Words.Memory(1));
        bool isDone = from.IsThere && !to.IsThere;
        if (isDone)
        {
            call.Data.Move(from, to);
            call.Notify(EventKind.Generic, "move_from"u8, from);
            call.Notify(EventKind.Generic, "move_to"u8, to);
        }

        call.Reply.Integer(isDone);
    }

    private static void Copy(Call call)
    {
        int database = call.Data.Database;
        bool replaces = false;
        for (int i = 3; i < call.Count; i++)
        {
            if (call.Is(i, "REPLACE"u8)) { replaces = true; }
            else if (call.Is(i, "DB"u8) && i + 1 < call.Count)
            {
                if (!TryDatabase(call, ++i, out database)) { return; }
            }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (database == call.Data.Database && call[1].SequenceEqual(call[2]))
        {
            call.Refuse(Errors.SameObject);
            return;
        }

        Entry from = call.Open(1);
        Entry to = call.Data.Open(database, call.Words.Memory(2));
        bool isDone = from.IsThere && (replaces || !to.IsThere);
        if (isDone)
        {
            CopyValue(call.Data, from, to);
            call.Notify(EventKind.Generic, "copy_to"u8, to);
        }

        call.Reply.Integer(isDone);
    }

    private static void CopyValue(Dataset data, Entry from, Entry to)
    {
        data.Delete(to);
        if (data.Draft?.TryCopyLarge(from, to) == true) { return; }
        bool usesSecret = from.Head is { Rows: not 0, Type: KeyType.Hash or KeyType.Set or KeyType.SortedSet };
        if (from.Shard.Origin == to.Shard.Origin && (!usesSecret || from.Shard.Secret == to.Shard.Secret)
            && (from.Head.Type != KeyType.Stream || from.Shard == to.Shard))
        {
            to.Head = from.Head;
            if (from.Head.Rows != 0) { to.Head.Rows = CopyRows(data, from.Head.Rows, to.Slot); }
            data.Save(to, from.Body, maxInlineBytes: int.MaxValue);
            return;
        }

        // The other shard orders elements, counts time or numbers consumer groups in another way.
        long budget = data.Memory.ReplyRoom;
        KeyCopy.Fingerprint(data, from, ref budget);
        if (budget < 0) { throw data.Memory.Exceeded(); }
        data.UseClockOf(from.Shard);
        var value = KeyCopy.Of(data, from);
        data.UseClockOf(to.Shard);
        value.Store(data, to);
    }

    private static ulong CopyRows(Dataset data, ulong from, int slot)
    {
        ulong to = data.Head.TakeRows(slot);
        data.IsHeadChanged = true;
        var row = new ByteWriter();
        StoreRows.Elements(row, from + 1, 0);
        byte[] end = row.ToArray();
        StoreRows.Elements(row, from, 0);
        byte[] next = row.ToArray();
        var rows = new List<(byte[] Key, byte[] Value)>();
        int bytes;
        do
        {
            rows.Clear();
            bytes = 0;
            using (ICursor cursor = data.Store.OpenCursor(next, end))
            {
                for (bool isValid = cursor.SeekFirst(); isValid && bytes < CopiedAtOnce; isValid = cursor.Next())
                {
                    rows.Add((cursor.Key.ToArray(), cursor.Value.ToArray()));
                    bytes += cursor.Key.Length + cursor.Value.Length;
                }
            }

            foreach ((byte[] key, byte[] value) in rows)
            {
                next = [.. key, 0];
                if (StoreRows.KindIn(key) == MemoryLimit.SizeKind) { continue; } // It grows with the rows.
                StoreRows.Elements(row, to, StoreRows.KindIn(key));
                row.Raw(StoreRows.ElementIn(key));
                data.Writer.Put(row.Written, value);
            }
        }
        while (bytes >= CopiedAtOnce);
        return to;
    }

    private static void Keys(Call call)
    {
        int begin = call.Reply.BeginArray();
        long count = 0;
        bool isAll = call[1].SequenceEqual("*"u8);
        using var walk = new KeyWalk(call.Data, from: 0);
        while (walk.Next())
        {
            ReadOnlySpan<byte> key = walk.Key;
            if (call.Hides(key) || (!isAll && !Glob.Matches(call[1], key))) { continue; }
            call.Reply.Bulk(key);
            count++;
        }

        call.Reply.EndArray(begin, count);
    }

    private static void Scan(Call call)
    {
        if (!TryReadScan(call, 1, takesType: true, out ScanRequest scan)) { return; }
        using var walk = new KeyWalk(call.Data, scan.Cursor);
        var keys = new List<byte[]>();
        ulong last = 0;
        ulong next = 0;
        const int MinHiddenKeys = 1000; // A page passes so many, so that a small COUNT cannot locate each of them.
        for (long seen = 0, hidden = 0; walk.Next();)
        {
            // Keys of one place are never on two pages.
            if ((seen >= scan.Count || hidden >= Math.Max(scan.Count, MinHiddenKeys)) && walk.Place != last)
            {
                // A place shows the slot and hash of its key. The roundest number after the last place shows least.
                int dropped = call.HidesKeys ? BitOperations.Log2(walk.Place ^ last) : 0;
                next = walk.Place >> dropped << dropped;
                break;
            }

            last = walk.Place;
            ReadOnlySpan<byte> key = walk.Key;
            if (call.Hides(key))
            {
                hidden++;
                continue;
            }

            seen++;
            bool isWanted = scan.Matches(key)
                && (scan.Type.IsEmpty || Ascii.EqualsIgnoreCase(scan.Type.Span, KeyTypes.Name(walk.Head.Type)));
            if (isWanted) { keys.Add(call.Data.Memory.Copy(key)); }
        }

        call.Reply.Array(2);
        call.Reply.BulkInteger((long)next);
        call.Reply.Array(keys.Count);
        foreach (byte[] key in keys) { call.Reply.Bulk(key); }
    }

    private static void RandomKey(Call call)
    {
        foreach (ulong from in (ReadOnlySpan<ulong>)[KeyWalk.AnyPlace(call.Data, call.Random), 0])
        {
            using var walk = new KeyWalk(call.Data, from);
            while (walk.Next())
            {
                if (call.Hides(walk.Key)) { continue; }
                call.Reply.Bulk(walk.Key);
                return;
            }
        }

        call.Reply.Null();
    }

    private static void Inspect(Call call, Action<Call, Entry> reply)
    {
        Entry entry = call.Open(2);
        if (entry.IsThere) { reply(call, entry); }
        else { call.Reply.Null(); }
    }

    private static void ReplyEncoding(Call call, Entry entry) => call.Reply.Bulk(Encodings.Of(call.Data, entry));

    private static void ObjectHelp(Call call) => Help.Write(
        call.Reply,
        "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "ENCODING <key>", "    Return the kind of internal representation used in order to store the value associated with a <key>.",
        "FREQ <key>", "    Return the access frequency index of the <key>.",
        "IDLETIME <key>", "    Return the idle time of the <key>.",
        "REFCOUNT <key>", "    Return the number of references of the value associated with the specified <key>.");
}

/// <summary>What SCAN and its kin were asked for.</summary>
internal struct ScanRequest
{
    public ulong Cursor;
    public long Count;
    public ReadOnlyMemory<byte> Match;

    /// <summary>True if <see cref="Match"/> is given.</summary>
    public bool HasPattern;

    /// <summary>True if HSCAN returns only the fields.</summary>
    public bool OmitsValues;
    public ReadOnlyMemory<byte> Type;

    public readonly bool Matches(ReadOnlySpan<byte> name) => !HasPattern || Glob.Matches(Match.Span, name);
}
