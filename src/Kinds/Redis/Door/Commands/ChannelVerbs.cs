using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Pub/sub: subscriptions, and who has them.</summary>
internal static class ChannelVerbs
{
    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("psubscribe", DoorVerbs.Now(static (session, words, reply) => session.Subscribe(ChannelKind.Pattern, words, reply))),
        ("pubsub|channels", AnswerAsync),
        ("pubsub|help", DoorVerbs.Lines(
            "PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "CHANNELS [<pattern>]", "    Return the currently active channels matching a <pattern> (default: '*').",
            "NUMPAT", "    Return number of subscriptions to patterns.",
            "NUMSUB [<channel> ...]", "    Return the number of subscribers for the specified channels, excluding", "    pattern subscriptions(default: no channels).",
            "SHARDCHANNELS [<pattern>]", "    Return the currently active shard level channels matching a <pattern> (default: '*').",
            "SHARDNUMSUB [<shardchannel> ...]", "    Return the number of subscribers for the specified shard level channel(s)")),
        ("pubsub|numpat", AnswerAsync),
        ("pubsub|numsub", AnswerAsync),
        ("pubsub|shardchannels", AnswerAsync),
        ("pubsub|shardnumsub", AnswerAsync),
        ("punsubscribe", DoorVerbs.Now(static (session, words, reply) => session.Unsubscribe(ChannelKind.Pattern, words, reply))),
        ("ssubscribe", DoorVerbs.Now(static (session, words, reply) => session.Subscribe(ChannelKind.Sharded, words, reply))),
        ("subscribe", DoorVerbs.Now(static (session, words, reply) => session.Subscribe(ChannelKind.Exact, words, reply))),
        ("sunsubscribe", DoorVerbs.Now(static (session, words, reply) => session.Unsubscribe(ChannelKind.Sharded, words, reply))),
        ("unsubscribe", DoorVerbs.Now(static (session, words, reply) => session.Unsubscribe(ChannelKind.Exact, words, reply))),
    ];

    private static async ValueTask AnswerAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        RequestOutcome outcome = await session.Keyspace.Subscriptions
            .ReadAsync(session, subscriptions => PubSubCommands.Answer(subscriptions, words, reply))
            .ConfigureAwait(false);
        if (outcome == RequestOutcome.Done) { return; }
        reply.Error(RedisSession.ErrorOf(outcome) ?? RedisSession.ErrorOf(RequestOutcome.NoLeader)!);
    }
}
