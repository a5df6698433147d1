using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>The commands of Redis 8 that read or write hash fields and change their lifetime in one step.</summary>
internal static class HashFieldCommands
{
    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("hgetdel", -5, "Fw", "1,1,1", "@1:0/1 RW access delete", "8.0", "write hash fast", GetAndDelete),
        new("hgetex", -5, "Fw", "1,1,1", "@1:0/1 RW", "8.0", "write hash fast", GetAndExpire),
        new("hsetex", -6, "Fmw", "1,1,1", "@1:0/1 RW update", "8.0", "write hash fast", Set),
    ];

    private static void GetAndDelete(Call call)
    {
        if (HashCommands.TryOpen(call, out Entry entry, out HashFields hash) && HashExpiryCommands.TryFields(call, 2))
        {
            Get(call, entry, hash, new() { First = 4, End = call.Count, Expiry = new(0, 0, IsPast: true) });
        }
    }

    private static void GetAndExpire(Call call)
    {
        if (HashCommands.TryOpen(call, out Entry entry, out HashFields hash)
            && HashFieldOptions.TryRead(call, isSet: false, out HashFieldOptions options))
        {
            Get(call, entry, hash, options);
        }
    }

    private static void Get(Call call, Entry entry, HashFields hash, in HashFieldOptions options)
    {
        bool removes = options.Expiry is { IsPast: true };
        Expiry? end = options.HasTtlFlag ? default(Expiry) : options.Expiry;
        bool isChanged = false;
        call.Reply.Array(options.End - options.First);
        for (int i = options.First; i < options.End; i++)
        {
            if (!hash.TryGet(call[i], out HashValue value))
            {
                call.Reply.Null();
                continue;
            }

            call.Reply.Bulk(value.Bytes);
            if (end is null || (options.HasTtlFlag && value.End.Deadline == 0)) { continue; }
            isChanged = true;
            if (removes) { hash.Remove(call[i]); }
            else if (value.End != end) { hash.Put(call[i], value.Bytes, end.Value); }
        }

        if (!isChanged) { return; }
        if (removes) { HashCommands.SaveRemoval(call, entry, hash); }
        else { HashCommands.Save(call, entry, hash, options.HasTtlFlag ? "hpersist"u8 : "hexpire"u8); }
    }

    private static void Set(Call call)
    {
        if (!HashFieldOptions.TryRead(call, isSet: true, out HashFieldOptions options)
            || !HashCommands.TryOpen(call, out Entry entry, out HashFields hash))
        {
            return;
        }

        bool holds = options.KeyMustExist is null || options.KeyMustExist == entry.IsThere;
        for (int i = options.First; holds && options.FieldsMustExist is not null && i < options.End; i += 2)
        {
            holds = hash.TryGet(call[i], out _) == options.FieldsMustExist;
        }

        call.Reply.Integer(holds);
        if (!holds) { return; }
        if (options.Expiry is { IsPast: true })
        {
            for (int i = options.First; i < options.End; i += 2) { hash.Remove(call[i]); }
            entry.Head.Type = KeyType.Hash;
            call.Notify(EventKind.Hash, "hset"u8, entry);
            HashCommands.SaveRemoval(call, entry, hash);
            return;
        }

        for (int i = options.First; i < options.End; i += 2)
        {
            Expiry? end = options.HasTtlFlag && hash.TryGet(call[i], out HashValue old) ? old.End : options.Expiry;
            hash.Put(call[i], call[i + 1], end ?? default);
        }

        HashCommands.Save(call, entry, hash, "hset"u8);
        if (options.Expiry is not null) { call.Notify(EventKind.Hash, "hexpire"u8, entry); }
    }
}
