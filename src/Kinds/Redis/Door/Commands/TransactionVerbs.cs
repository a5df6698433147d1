namespace Quorate.Redis.Door;

/// <summary>MULTI and what belongs to it.</summary>
internal static class TransactionVerbs
{
    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("discard", DoorVerbs.Now(static (session, _, _) => session.Transaction.Discard())),
        ("exec", static (session, _, _) => session.Transaction.ExecAsync()),
        ("multi", DoorVerbs.Now(static (session, _, _) => session.Transaction.Multi())),
        ("unwatch", DoorVerbs.Now(static (session, _, reply) =>
        {
            session.Transaction.Unwatch();
            reply.Ok();
        })),
        ("watch", static (session, words, _) => session.Transaction.WatchAsync(words)),
    ];
}
