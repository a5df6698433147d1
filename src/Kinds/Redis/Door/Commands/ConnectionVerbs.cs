using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The connection itself: protocol, user, database, its end.</summary>
internal static class ConnectionVerbs
{
    private const int Databases = 16;

    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("echo", DoorVerbs.Now(static (_, words, reply) => reply.Bulk(words[1]))),
        ("hello", HelloAsync),
        ("ping", DoorVerbs.Now(Ping)),
        ("quit", DoorVerbs.Now(Quit)),
        ("reset", DoorVerbs.Now(Reset)),
        ("select", DoorVerbs.Now(Select)),
    ];

    private static void Ping(RedisSession session, Arguments words, ReplyWriter reply)
    {
        if (words.Count > 2) { reply.Error("ERR wrong number of arguments for 'ping' command"); }
        else if (session.Protocol == 2 && session.IsSubscribed)
        {
            reply.Array(2);
            reply.Bulk("pong"u8);
            reply.Bulk(words.Count > 1 ? words[1] : default);
        }
        else if (words.Count > 1) { reply.Bulk(words[1]); }
        else { reply.Simple("PONG"u8); }
    }

    private static void Quit(RedisSession session, Arguments words, ReplyWriter reply)
    {
        session.IsClosing = true;
        reply.Ok();
    }

    private static void Select(RedisSession session, Arguments words, ReplyWriter reply)
    {
        if (!Numbers.TryInteger(words[1], out long database)) { reply.Error("ERR value is not an integer or out of range"); }
        else if (database is < int.MinValue or > int.MaxValue)
        {
            reply.Error("ERR value is out of range, value must between -2147483648 and 2147483647");
        }
        else if (session.IsCluster && database != 0) { reply.Error("ERR SELECT is not allowed in cluster mode"); }
        else if (database is < 0 or >= Databases) { reply.Error("ERR DB index is out of range"); }
        else
        {
            session.Select((int)database);
            reply.Ok();
        }
    }

    private static void Reset(RedisSession session, Arguments words, ReplyWriter reply)
    {
        session.Transaction.Forget();
        session.Subscriptions.UnsubscribeAll();
        session.Select(0);
        session.Protocol = 2;
        session.Name = "";
        session.IsMute = false;
        session.ReadsHere = false;
        session.IsNoTouch = false;
        session.Tracking.TryTrack(null);
        session.Keyspace.Monitors.Remove(session);
        session.Access.Logout();
        reply.Simple("RESET"u8);
    }

    private static async ValueTask HelloAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        int protocol = session.Protocol;
        string? name = null;
        int user = 0;
        if (words.Count > 1)
        {
            if (!Numbers.TryInteger(words[1], out long asked))
            {
                reply.Error("ERR Protocol version is not an integer or out of range");
                return;
            }

            if (asked is not (2 or 3))
            {
                reply.Error("NOPROTO unsupported protocol version");
                return;
            }

            protocol = (int)asked;
        }

        for (int i = 2; i < words.Count; i++)
        {
            int left = words.Count - 1 - i;
            if (Ascii.EqualsIgnoreCase(words[i], "AUTH"u8) && left >= 2)
            {
                user = i + 1;
                i += 2;
            }
            else if (Ascii.EqualsIgnoreCase(words[i], "SETNAME"u8) && left >= 1)
            {
                name = ClientVerbs.NameOf(words[++i]);
                if (name is null)
                {
                    reply.Error(ClientVerbs.BadName);
                    return;
                }
            }
            else
            {
                reply.Error($"ERR Syntax error in HELLO option '{Encoding.Latin1.GetString(words[i])}'");
                return;
            }
        }

        if (user > 0 && !await session.Access.LoginAsync(words, user, user + 1, reply).ConfigureAwait(false))
        {
            return;
        }

        if (session.User is null)
        {
            reply.Error("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time");
            return;
        }

        session.Protocol = protocol;
        session.Name = name ?? session.Name;
        reply.Map(session.IsSentinel ? 6 : 7);
        reply.Bulk("server"u8);
        reply.Bulk("redis"u8);
        reply.Bulk("version"u8);
        reply.Bulk(RedisVersion.Current.ToString());
        reply.Bulk("proto"u8);
        reply.Integer(protocol);
        reply.Bulk("id"u8);
        reply.Integer(session.Id);
        reply.Bulk("mode"u8);
        reply.Bulk(session.Mode);
        if (!session.IsSentinel)
        {
            reply.Bulk("role"u8);
            reply.Bulk("master"u8);
        }

        reply.Bulk("modules"u8);
        reply.Array(0);
    }
}
