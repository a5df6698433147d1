using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The server: what it is, what it has done, and what Redis' operators ask of one.</summary>
internal static class ServerVerbs
{
    private const string NotHere = "ERR replication is managed by the cluster; see quorate member and quorate keyspace";

    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        // Whatever was acknowledged is on the disks of a majority: there is nothing left to be saved.
        ("bgrewriteaof", DoorVerbs.Now(static (_, _, reply) => reply.Simple("Background append only file rewriting started"u8))),
        ("bgsave", DoorVerbs.Now(static (_, _, reply) => reply.Simple("Background saving started"u8))),
        ("save", DoorVerbs.Yes),
        ("lastsave", DoorVerbs.Now(static (session, _, reply) =>
            reply.Integer(session.Keyspace.Scheduler.GetUtcNow().ToUnixTimeSeconds()))),
        ("config|resetstat", DoorVerbs.EverywhereAsync),
        ("config|rewrite", DoorVerbs.Yes),
        ("info", static (session, words, reply) => ServerInfo.WriteAsync(session, words, reply)),
        ("memory|stats", static (session, _, reply) => ServerInfo.WriteMemoryAsync(session, reply)),
        ("module|list", DoorVerbs.Now(static (_, _, reply) => reply.Array(0))),
        ("monitor", static async (session, words, reply) =>
        {
            await session.Keyspace.Feeds.RequestCommandsAsync(session, words).ConfigureAwait(false);
            reply.Ok();
            session.Keyspace.Monitors.Add(session);
        }),
        ("role", SentinelVerbs.WriteRoleAsync),
        ("slowlog|get", GetSlowLogAsync),
        ("slowlog|len", static async (session, words, reply) =>
            reply.Integer((await SlowLog.GatherAsync(session, words).ConfigureAwait(false)).Count)),
        ("slowlog|reset", DoorVerbs.EverywhereAsync),
        ("time", DoorVerbs.Now(Time)),
        ("shutdown", DoorVerbs.No(
            "ERR SHUTDOWN is not supported, because it would stop all keyspaces of this member; stop the process")),
        ("replicaof", DoorVerbs.Now(ReplicaOf)),
        ("slaveof", DoorVerbs.Now(ReplicaOf)),
        ("failover", DoorVerbs.No(NotHere)),
        ("wait", DoorVerbs.Now(Wait)),
        ("waitaof", DoorVerbs.Now(Wait)),
    ];

    private static void Time(RedisSession session, Arguments words, ReplyWriter reply)
    {
        TimeSpan now = session.Keyspace.Scheduler.GetUtcNow() - DateTimeOffset.UnixEpoch;
        long microseconds = now.Ticks / TimeSpan.TicksPerMicrosecond;
        reply.Array(2);
        reply.BulkInteger(microseconds / 1_000_000);
        reply.BulkInteger(microseconds % 1_000_000);
    }

    private static async ValueTask GetSlowLogAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        long count = 10;
        if (words.Count > 3) { reply.Error("ERR wrong number of arguments for 'slowlog|get' command"); }
        else if (words.Count == 3 && (!Numbers.TryInteger(words[2], out count) || count < -1)) { reply.Error("ERR count should be greater than or equal to -1"); }
        else { (await SlowLog.GatherAsync(session, words).ConfigureAwait(false)).Write(reply, count); }
    }

    // What was acknowledged is on the disks of a majority, the leader's among them. Of the others nobody knows here, and nothing is pretended.
    private static int SafeFollowers(RedisSession session) =>
        session.Keyspace.TryFind(out ShardId shard, out _) && session.Keyspace.Node.StatusOf(shard) is { } status ? (status.Members.Length - status.Learners.Length) / 2 : 0;

    private static void Wait(RedisSession session, Arguments words, ReplyWriter reply) =>
        WaitCommands.Answer(words, reply, SafeFollowers(session));

    // Every member accepts writes already.
    private static void ReplicaOf(RedisSession session, Arguments words, ReplyWriter reply)
    {
        if (Ascii.EqualsIgnoreCase(words[1], "NO"u8) && Ascii.EqualsIgnoreCase(words[2], "ONE"u8)) { reply.Ok(); }
        else { reply.Error(NotHere); }
    }
}
