using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// What each member does for a command that covers the whole cluster. The member that the client is connected to has
/// checked the arguments, and merges the parts into one reply.
/// </summary>
internal static class MemberParts
{
    /// <summary>Runs this member's part of a command and returns its result.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="words">The command.</param>
    /// <param name="asker">The member that the client is connected to.</param>
    /// <param name="clientId">The client.</param>
    public static async ValueTask<ReadOnlyMemory<byte>> RunAsync(
        RedisKeyspace keyspace, Arguments words, NodeId asker, long clientId)
    {
        var part = new ByteWriter();
        switch (CommandTable.Resolve(words)!.Name)
        {
            case "client|kill":
                part.VarUInt((ulong)await KillAsync(keyspace, words, clientId).ConfigureAwait(false));
                break;
            case "client|list":
                foreach (RedisSession client in ClientFilter.OfList(words).Select(keyspace))
                {
                    part.Raw(Encoding.Latin1.GetBytes(client.Describe() + "\n"));
                }

                break;
            case "client|pause" when Numbers.TryInteger(words[2], out long milliseconds):
                keyspace.Pause.Begin(milliseconds, isForAll: !words.Has("WRITE"u8));
                break;
            case "client|unblock" when Numbers.TryInteger(words[2], out long id):
                part.Bool(keyspace.Blocked.TryUnblock(id, isError: words.Has("ERROR"u8)));
                break;
            case "client|unpause":
                keyspace.Pause.End();
                break;
            case "monitor" when asker != keyspace.Node.Node:
                bool continues = keyspace.Feeds.AddMonitor(asker);
                if (keyspace.Node.Level >= FeatureLevel.RedisMonitorGaps) { part.Bool(continues); }
                break;
            case "info" or "latency|histogram":
                ClusterFigures.WritePart(keyspace, part);
                break;
            case "config|resetstat":
                keyspace.Counters.Reset();
                break;
            case "slowlog|get" or "slowlog|len":
                keyspace.SlowLog.WritePart(part);
                break;
            case "slowlog|reset":
                keyspace.SlowLog.Clear();
                break;
            case "acl|log" when words.Has("RESET"u8):
                keyspace.Access.Log.Clear();
                break;
            case "acl|log":
                keyspace.Access.Log.WritePart(part);
                break;
            case "latency|doctor" or "latency|graph" or "latency|history" or "latency|latest":
                keyspace.Latency.WritePart(part);
                break;
            case "latency|reset":
                keyspace.Latency.WritePart(part); // The reply counts the events that there were.
                keyspace.Latency.Reset(LatencyVerbs.EventsOf(words));
                break;
        }

        return part.WrittenMemory;
    }

    // The next command at any member neither lists nor counts a killed client, however long its socket takes to close.
    private static async ValueTask<int> KillAsync(RedisKeyspace keyspace, Arguments words, long clientId)
    {
        RedisSession[] clients = [.. ClientFilter.OfKill(words, clientId).Select(keyspace)];
        bool hasSubscribers = clients.Any(static client => client.IsSubscribed);
        foreach (RedisSession client in clients)
        {
            if (client.Id == clientId) { client.IsClosing = true; } // It still gets its reply.
            else
            {
                keyspace.Sessions.TryRemove(client.Id, out _);
                client.Kill();
            }
        }

        if (hasSubscribers)
        {
            keyspace.Channels.RemoveAll([.. clients]);
            await keyspace.Subscriptions.RegisterAsync().ConfigureAwait(false);
        }

        return clients.Length;
    }
}
