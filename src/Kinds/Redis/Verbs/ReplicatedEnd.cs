using System.Globalization;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>
/// While a source is followed, keys at the destination end later, by a time that is taken off at the end. Only the source says when a key is gone, as to its replicas: else one that
/// was renewed there in its last seconds would have ended here before that arrives.
/// </summary>
internal static class ReplicatedEnd
{
    /// <summary>By how many milliseconds; about a thousand years.</summary>
    public const long Later = 1L << 45;

    /// <summary>The command with a later end. Valid as long as the one that was given.</summary>
    /// <param name="command">A replicated command.</param>
    /// <param name="now">Unix time in milliseconds, for sources before 7.0, which tell how long a key has left.</param>
    public static Arguments Move(Arguments command, long now)
    {
        switch (Encoding.ASCII.GetString(command[0]).ToUpperInvariant())
        {
            case "PEXPIREAT": return With(command, "PEXPIREAT", 2, Number(command, 2));
            case "EXPIREAT": return With(command, "PEXPIREAT", 2, Number(command, 2) * 1000);
            case "PEXPIRE": return With(command, "PEXPIREAT", 2, now + Number(command, 2));
            case "EXPIRE": return With(command, "PEXPIREAT", 2, now + (Number(command, 2) * 1000));
            case "RESTORE" when Number(command, 2) > 0: return With(command, "RESTORE", 2, command.Has("ABSTTL"u8) ? Number(command, 2) : now + Number(command, 2), "ABSTTL");
            case "PSETEX" or "SETEX":
                long left = Number(command, 2) * (command[0][0] is (byte)'P' or (byte)'p' ? 1 : 1000);
                var plain = new Arguments();
                plain.Set("SET"u8.ToArray(), command[1].ToArray(), command[3].ToArray(), "PXAT"u8.ToArray(), Text(now + left));
                return plain;
            case "SET" or "MSETEX":
                string name = Encoding.ASCII.GetString(command[0]).ToUpperInvariant();
                for (int i = name == "SET" ? 3 : 2 + (2 * (int)Number(command, 1)); i + 1 < command.Count; i++)
                {
                    long? end = Encoding.ASCII.GetString(command[i]).ToUpperInvariant() switch
                    {
                        "PXAT" => Number(command, i + 1),
                        "EXAT" => Number(command, i + 1) * 1000,
                        "PX" => now + Number(command, i + 1),
                        "EX" => now + (Number(command, i + 1) * 1000),
                        _ => null,
                    };
                    if (end is { } known) { return With(command, name, i + 1, known, option: "PXAT"); }
                }

                return command;
            default: return command;
        }
    }

    /// <summary>Postpones the field TTLs that a command sets. Returns null if it sets none.</summary>
    /// <remarks>Redis and Valkey replicate these times as milliseconds of Unix time.</remarks>
    public static Arguments? MoveFields(Arguments command)
    {
        if (Ascii.EqualsIgnoreCase(command[0], "HPEXPIREAT"u8)) { return MoveAt("HPEXPIREAT", 2); }
        if (!Ascii.EqualsIgnoreCase(command[0], "HSETEX"u8)) { return null; }
        for (int i = 2; i + 1 < command.Count; i++)
        {
            if (Ascii.EqualsIgnoreCase(command[i], "PXAT"u8)) { return MoveAt("HSETEX", i + 1); }
            if (Ascii.EqualsIgnoreCase(command[i], "FIELDS"u8)) { i += 1 + (2 * (int)Number(command, i + 1)); }
        }

        return null;

        // A field must expire before twice the postponement.
        Arguments MoveAt(string name, int at) => With(command, name, at, Math.Min(Number(command, at), Later - 1));
    }

    /// <summary>Gives keys their true expiry times. It can be repeated.</summary>
    public static void TakeBack(RedisLink link, byte[][] keys)
    {
        RedisReply[] ends = link.DemandAll(keys.Select(static key => PlainValue.Words("PEXPIRETIME", key)));
        link.DemandAll(
            from pair in keys.Zip(ends)
            where pair.Second.Integer >= Later
            select PlainValue.Words("PEXPIREAT", pair.First, pair.Second.Integer - Later));
    }

    /// <summary>Does the same for the fields of those keys that are hashes, one page of each at a time.</summary>
    public static void TakeBackFields(RedisLink link, byte[][] keys)
    {
        RedisReply[] types = link.DemandAll(keys.Select(static key => PlainValue.Words("TYPE", key)));
        List<(byte[] Key, string Cursor, RedisReply[] Fields)> pages =
            [.. keys.Where((_, i) => types[i].ToString() == "hash").Select(static key => (key, "0", (RedisReply[])[]))];
        while (pages.Count > 0)
        {
            RedisReply[] scans = link.DemandAll(
                from page in pages select PlainValue.Words("HSCAN", page.Key, page.Cursor, "COUNT", 200, "NOVALUES"));
            pages = [.. pages.Zip(scans, static (old, scan) => (old.Key, $"{scan.Items[0]}", scan.Items[1].Items))];
            (byte[] Key, RedisReply Name)[] fields =
                [.. from page in pages from name in page.Fields select (page.Key, name)];
            RedisReply[] ends = link.DemandAll(
                from page in pages
                where page.Fields.Length > 0
                select PlainValue.Words(["HPEXPIRETIME", page.Key, "FIELDS", page.Fields.Length, .. page.Fields]));
            link.DemandAll(
                from pair in fields.Zip(ends.SelectMany(static page => page.Items))
                let end = pair.Second.Integer - Later
                where end >= 0
                select PlainValue.Words("HPEXPIREAT", pair.First.Key, end, "FIELDS", 1, pair.First.Name));
            pages.RemoveAll(static page => page.Cursor == "0");
        }
    }

    private static long Number(Arguments command, int index) =>
        index < command.Count && long.TryParse(command[index], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number : 0;

    private static byte[] Text(long end) => Encoding.ASCII.GetBytes((end + Later).ToString(CultureInfo.InvariantCulture));

    private static Arguments With(Arguments command, string name, int index, long end, string? flag = null, string? option = null)
    {
        var words = new List<byte[]>();
        for (int i = 0; i < command.Count; i++) { words.Add(command[i].ToArray()); }
        words[0] = Encoding.ASCII.GetBytes(name);
        words[index] = Text(end);
        if (option is not null) { words[index - 1] = Encoding.ASCII.GetBytes(option); }
        if (flag is not null) { words.Add(Encoding.ASCII.GetBytes(flag)); }
        var moved = new Arguments();
        moved.Set([.. words]);
        return moved;
    }
}
