namespace Quorate.Redis.Door;

/// <summary>MULTI and what belongs to it.</summary>
internal static class TransactionVerbs
{
    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("discard", DoorVerbs.Now(static (session, _, reply) => session.Discard(reply))),
        ("exec", static (session, _, reply) => session.ExecAsync(reply)),
        ("multi", DoorVerbs.Now(static (session, _, reply) => session.Multi(reply))),
        ("unwatch", DoorVerbs.Now(static (session, _, reply) =>
        {
            session.Unwatch();
            reply.Ok();
        })),
        ("watch", static (session, words, reply) => session.WatchAsync(words, reply)),
    ];
}
