using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Who the client is, and what of ACL is no state of the keyspace.</summary>
internal static class AccessVerbs
{
    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("acl|cat", DoorVerbs.Now(Categories)),
        ("acl|genpass", DoorVerbs.Now(NewPassword)),
        ("acl|load", DoorVerbs.No(
            "ERR This Redis instance is not configured to use an ACL file. Users are stored in the keyspace, and "
            + "ACL SETUSER changes them on all members")),
        ("acl|log", LogAsync),
        ("acl|save", DoorVerbs.Yes),
        ("acl|whoami", DoorVerbs.Now(static (session, _, reply) => reply.Bulk(Encoding.Latin1.GetBytes(session.UserName)))),
        ("auth", AuthenticateAsync),
    ];

    /// <summary>True if the users that CLIENT KILL names are there.</summary>
    public static async ValueTask<bool> FindUserAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        for (int i = 3; i < words.Count; i += 2)
        {
            if (!Ascii.EqualsIgnoreCase(words[i - 1], "USER"u8)) { continue; }
            string name = Encoding.Latin1.GetString(words[i]);
            if (!session.Keyspace.TryFind(out ShardId shard, out _)) { return true; }
            ReadResult read = await session.Keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, session.Stops)
                .ConfigureAwait(false);
            if (read.View is not { } view) { return true; }
            using (view)
            {
                if (new RedisLogin(new StructureReader(view, read.Clock, unixTime: 0, seed: 0), name).Exists)
                {
                    continue;
                }
            }

            reply.Error(Encoding.Latin1.GetBytes($"ERR No such user '{name}'"));
            return false;
        }

        return true;
    }

    private static async ValueTask AuthenticateAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        if (words.Count > 3) { reply.Error("ERR syntax error"); }
        else if (await session.Access.LoginAsync(words, name: words.Count - 2, password: words.Count - 1, reply)
            .ConfigureAwait(false)) { reply.Ok(); }
    }

    private static void Categories(RedisSession session, Arguments words, ReplyWriter reply)
    {
        if (words.Count > 3)
        {
            RefuseCount(words, reply);
            return;
        }

        string category = words.Count == 3 ? Encoding.Latin1.GetString(words[2]) : "";
        string[] names = words.Count == 2 ? [.. CommandTable.Categories] : [.. CommandTable.WithSubcommands.Where(spec => spec.Categories.Contains(category.ToLowerInvariant())).Select(static spec => spec.Name)];
        if (names.Length == 0 && !CommandTable.Categories.Contains(category.ToLowerInvariant()))
        {
            reply.Error(Encoding.Latin1.GetBytes($"ERR Unknown category '{category}'"));
            return;
        }

        reply.Array(names.Length);
        foreach (string name in names) { reply.Bulk(name); }
    }

    private static void RefuseCount(Arguments words, ReplyWriter reply) =>
        reply.Error(Encoding.Latin1.GetBytes($"ERR unknown subcommand or wrong number of arguments for '{Encoding.Latin1.GetString(words[1])}'. Try ACL HELP."));

    private static void NewPassword(RedisSession session, Arguments words, ReplyWriter reply)
    {
        long bits = 256;
        if (words.Count > 3 || (words.Count == 3 && !Numbers.TryInteger(words[2], out bits)) || bits is < 1 or > 4096)
        {
            reply.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096");
            return;
        }

        int digits = (int)((bits + 3) / 4);
        reply.Bulk(Convert.ToHexStringLower(RandomNumberGenerator.GetBytes((digits + 1) / 2))[..digits]);
    }

    private static async ValueTask LogAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        long count = 10;
        if (words.Count > 3) { RefuseCount(words, reply); }
        else if (words.Count == 3 && Ascii.EqualsIgnoreCase(words[2], "RESET"u8))
        {
            await DoorVerbs.EverywhereAsync(session, words, reply).ConfigureAwait(false);
        }
        else if (words.Count == 3 && !Numbers.TryInteger(words[2], out count)) { reply.Error("ERR value is not an integer or out of range"); }
        else { (await AccessLog.GatherAsync(session, words).ConfigureAwait(false)).Write(reply, count); }
    }
}
