using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The subcommands of PUBSUB. The door answers them for connections, the machine for scripts.</summary>
public static class PubSubCommands
{
    /// <summary>Answers CHANNELS, NUMPAT, NUMSUB, SHARDCHANNELS or SHARDNUMSUB.</summary>
    public static void Answer(ISubscriptions subscriptions, Arguments words, ReplyWriter reply)
    {
        string name = Encoding.Latin1.GetString(words[1]);
        bool isSharded = name.StartsWith("shard", StringComparison.OrdinalIgnoreCase);
        ChannelKind kind = isSharded ? ChannelKind.Sharded : ChannelKind.Exact;
        if (name.Equals("numpat", StringComparison.OrdinalIgnoreCase))
        {
            reply.Integer(subscriptions.Names(ChannelKind.Pattern).Count);
        }
        else if (name.EndsWith("numsub", StringComparison.OrdinalIgnoreCase))
        {
            reply.Array(2 * (words.Count - 2));
            for (int i = 2; i < words.Count; i++)
            {
                reply.Bulk(words[i]);
                reply.Integer(subscriptions.CountSubscribers(kind, words[i]));
            }
        }
        else if (words.Count > 3)
        {
            reply.Error($"ERR unknown subcommand or wrong number of arguments for '{name}'. Try PUBSUB HELP.");
        }
        else
        {
            byte[][] channels =
            [
                .. subscriptions.Names(kind).Select(Encoding.Latin1.GetBytes)
                    .Where(channel => words.Count == 2 || Glob.Matches(words[2], channel)),
            ];
            reply.Array(channels.Length);
            foreach (byte[] channel in channels) { reply.Bulk(channel); }
        }
    }

    internal static void Run(Call call)
    {
        var table = new SubscriberTable(call.Data.Store);
        Answer(table, call.Words, call.Reply);
        call.Data.Cost += table.Cost;
    }
}
