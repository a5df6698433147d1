using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>The commands of Redis 8 and Valkey 9 that set or delete strings under a condition.</summary>
internal static class ConditionalStringCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("delex", -2, "Fw", "1,1,1", "@1:0/1 RW delete", "8.4", "write string fast", Delete),
        new("delifeq", 3, "Fw", "1,1,1", "@1:0/1 RM access delete", "9.0", "write string fast", DeleteIfEqual),
        new("digest", 2, "Fr", "1,1,1", "@1:0/1 RO", "8.4", "read string fast", Digest),
        new("msetex", -4, "mvw", "0,0,0", "@1:n0+1/2 OW", "8.4", "write string slow", SetMany),
    ];

    private static void Digest(Call call)
    {
        if (!call.TryOpen(1, KeyType.String, out Entry entry)) { return; }
        if (entry.IsThere) { call.Reply.Bulk(ValueCondition.DigestOf(entry)); }
        else { call.Reply.Null(); }
    }

    private static void Delete(Call call)
    {
        if (call.Count is not (2 or 4))
        {
            call.Refuse(Errors.Arity(call.Spec.Name));
            return;
        }

        Entry entry = call.Open(1);
        if (call.Count == 2 || !entry.IsThere) { DeleteIf(call, entry, condition: null); }
        else if (entry.Head.Type != KeyType.String)
        {
            call.Refuse("ERR Key should be of string type if conditions are specified");
        }
        else if (ValueCondition.Read(call, 2) is { } condition) { DeleteIf(call, entry, condition); }
        else { call.Refuse("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"); }
    }

    private static void DeleteIfEqual(Call call) =>
        DeleteIf(call, call.Open(1), new(At: 2, WantsEqual: true, IsDigest: false));

    private static void DeleteIf(Call call, Entry entry, ValueCondition? condition)
    {
        bool holds = true;
        if (condition?.TryEvaluate(call, entry, out holds) == false) { return; }
        bool isDeleted = holds && call.Data.Delete(entry);
        if (isDeleted) { call.Notify(EventKind.Generic, "del"u8, entry); }
        call.Reply.Integer(isDeleted);
    }

    private static void SetMany(Call call)
    {
        if (!TryFindOptions(call, out int end)) { return; }
        var option = default(ExpiryOption);
        bool keepsExpiry = false;
        bool? mustExist = null;
        for (int i = end; i < call.Count; i++)
        {
            if (call.Is(i, "NX"u8) && mustExist != true) { mustExist = false; }
            else if (call.Is(i, "XX"u8) && mustExist != false) { mustExist = true; }
            else if (call.Is(i, "KEEPTTL"u8) && !option.IsGiven) { keepsExpiry = true; }
            else if (!keepsExpiry && option.TryTake(call, i)) { i++; }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (!option.TryRead(call, out Expiry? expiry)) { return; }
        long clock = call.Data.Clock;
        bool holds = true;
        for (int i = 2; holds && mustExist is not null && i < end; i += 2)
        {
            call.Data.Begin();
            holds = call.Open(i).IsThere == mustExist;
        }

        for (int i = 2; holds && i < end; i += 2)
        {
            call.Data.Begin();
            Entry entry = call.Open(i);
            if (expiry is { } known && clock != call.Data.Clock) // The key lies in a shard with another origin of time.
            {
                (expiry, clock) = (Expiry.From(call.Data, known.ExpiresAt, unit: 1, isAbsolute: true), call.Data.Clock);
            }

            StringCommands.SetEnding(call, entry, call[i + 1], expiry, keepsExpiry);
        }

        call.Reply.Integer(holds);
    }

    private static bool TryFindOptions(Call call, out int index)
    {
        index = 0;
        if (!Numbers.TryInteger(call[1], out long pairs) || pairs is < 1 or > int.MaxValue)
        {
            return call.Refuse("ERR invalid numkeys value");
        }

        if (2 * pairs > call.Count - 2) { return call.Refuse("ERR wrong number of key-value pairs"); }
        index = 2 + (2 * (int)pairs);
        return true;
    }
}
