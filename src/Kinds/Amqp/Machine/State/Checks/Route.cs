namespace Quorate.Amqp.Machine;

/// <summary>A binding, a dead-letter target or an alternate exchange that depends on its author's rights.</summary>
/// <param name="author">The user that has set it up, which was no administrator.</param>
/// <param name="host">The virtual host.</param>
/// <param name="source">Where messages come from; null for a server-named queue, which needs no grant.</param>
/// <param name="target">Where they go; null for a server-named queue.</param>
public sealed class Route(string author, string host, string? source, string? target)
{
    internal string Author => author;

    internal string Host => host;

    internal string? Source => source;

    internal string? Target => target;

    /// <summary>The last verdict, and what identifies the rights that gave it. It only saves work.</summary>
    internal (object? Judge, bool IsPaused) Verdict { get; set; }
}
