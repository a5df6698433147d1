namespace Quorate.Amqp.Machine;

/// <summary>A binding, a dead-letter target or an alternate exchange that depends on its author's rights.</summary>
/// <param name="author">The user that has set it up, from <see cref="AuthorOf"/>.</param>
/// <param name="host">The virtual host.</param>
/// <param name="source">Where messages come from; null for a server-named queue, which needs no grant.</param>
/// <param name="target">Where they go; null for a server-named queue.</param>
public sealed class Route(string author, string host, string? source, string? target)
{
    private const char AdministratorMark = '\u0001';
    private const char PresumedMark = '\u0002';

    /// <summary>Also true for a presumed author, because an administrator may be the real one.</summary>
    internal bool IsOfAdministrator => author is [AdministratorMark or PresumedMark, ..];

    internal bool IsPresumed => author is [PresumedMark, ..];

    internal string Author => IsOfAdministrator ? author[1..] : author;

    internal string Host => host;

    internal string? Source => source;

    internal string? Target => target;

    /// <summary>The last verdict, and what identifies the rights that gave it. It only saves work.</summary>
    internal (object? Judge, bool IsPaused) Verdict { get; set; }

    /// <summary>Returns the stored form of an author; null for a caller without a user.</summary>
    internal static string? AuthorOf(in QueueRights rights) =>
        rights is { IsRoot: true, User: { } user } ? AdministratorMark + user : rights.User;

    /// <summary>Returns the stored form of one of the <see cref="PresumedAuthors"/>.</summary>
    internal static string Presumed(string user) => PresumedMark + user;
}
