using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Values as bytes that another server takes, Redis too.</summary>
internal static class DumpCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("dump", 2, "r", "1,1,1", "@1:0/1 RO", "2.6", "keyspace read slow", Dump),
        new("restore", -4, "mw", "1,1,1", "@1:0/1 OW", "2.6", "keyspace write slow dangerous", Restore),
    ];

    private static void Dump(Call call)
    {
        Entry entry = call.Open(1);
        if (!entry.IsThere)
        {
            call.Reply.Null();
            return;
        }

        var dump = new ByteWriter { BeforeGrowth = size => call.Data.Memory.Take(size) };
        RdbDump.Write(call.Data, entry, dump);
        call.Reply.Bulk(dump.Written);
    }

    private static void Restore(Call call)
    {
        if (!TryOptions(call, out bool replaces, out bool isAbsolute)) { return; }
        Entry entry = call.Open(1);
        if (entry.IsThere && !replaces)
        {
            call.Refuse("BUSYKEY Target key name already exists.");
            return;
        }

        if (!call.TryInteger(2, out long time)) { return; }
        Expiry? end = time == 0 ? null : Expiry.From(call.Data, time, 1, isAbsolute);
        if (time < 0 || (time > 0 && end is null))
        {
            call.Refuse("ERR Invalid TTL value, must be >= 0");
            return;
        }

        if (RdbRestore.Open(call.Words.Memory(3), call.Data) is not { } value)
        {
            call.Refuse("ERR DUMP payload version or checksum are wrong");
            return;
        }

        if (!value.IsRight())
        {
            call.RefuseAtLimit("ERR Bad data format", redisRefuses: !value.IsTooLarge);
            return;
        }

        if (end is not { IsPast: true })
        {
            value.Store(call.Data, entry, end);
            call.Notify(EventKind.Generic, "restore"u8, entry);
        }
        else if (call.Data.Delete(entry)) { call.Notify(EventKind.Generic, "del"u8, entry); }

        call.Reply.Ok();
    }

    // How long a key was not used, and how often it is: Redis chooses by it what to drop. Here it is checked and forgotten.
    private static bool TryOptions(Call call, out bool replaces, out bool isAbsolute)
    {
        (replaces, isAbsolute) = (false, false);
        bool hasUse = false;
        for (int i = 4; i < call.Count; i++)
        {
            bool isIdleTime = call.Is(i, "IDLETIME"u8);
            if (call.Is(i, "REPLACE"u8)) { replaces = true; }
            else if (call.Is(i, "ABSTTL"u8)) { isAbsolute = true; }
            else if ((isIdleTime || call.Is(i, "FREQ"u8)) && i + 1 < call.Count && !hasUse)
            {
                if (!call.TryInteger(++i, out long value)) { return false; }
                if (value < 0 || (!isIdleTime && value > 255))
                {
                    return call.Refuse(isIdleTime ? "ERR Invalid IDLETIME value, must be >= 0" : "ERR Invalid FREQ value, must be >= 0 and <= 255");
                }

                hasUse = true;
            }
            else { return call.Refuse(Errors.Syntax); }
        }

        return true;
    }
}
