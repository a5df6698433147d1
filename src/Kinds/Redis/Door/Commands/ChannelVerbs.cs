using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Pub/sub: subscriptions, and who has them.</summary>
internal static class ChannelVerbs
{
    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("psubscribe", Subscribe(ChannelKind.Pattern)),
        ("pubsub|channels", AnswerAsync),
        ("pubsub|numpat", AnswerAsync),
        ("pubsub|numsub", AnswerAsync),
        ("pubsub|shardchannels", AnswerAsync),
        ("pubsub|shardnumsub", AnswerAsync),
        ("punsubscribe", Unsubscribe(ChannelKind.Pattern)),
        ("ssubscribe", Subscribe(ChannelKind.Sharded)),
        ("subscribe", Subscribe(ChannelKind.Exact)),
        ("sunsubscribe", Unsubscribe(ChannelKind.Sharded)),
        ("unsubscribe", Unsubscribe(ChannelKind.Exact)),
    ];

    private static DoorVerb Subscribe(ChannelKind kind) =>
        DoorVerbs.Now((session, words, reply) => session.Subscriptions.Subscribe(kind, words, reply));

    private static DoorVerb Unsubscribe(ChannelKind kind) =>
        DoorVerbs.Now((session, words, reply) => session.Subscriptions.Unsubscribe(kind, words, reply));

    private static async ValueTask AnswerAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        RequestOutcome outcome = await session.Keyspace.Subscriptions
            .ReadAsync(session, subscriptions => PubSubCommands.Answer(subscriptions, words, reply))
            .ConfigureAwait(false);
        if (outcome == RequestOutcome.Done) { return; }
        reply.Error(OutcomeErrors.OfRead(outcome));
    }
}
