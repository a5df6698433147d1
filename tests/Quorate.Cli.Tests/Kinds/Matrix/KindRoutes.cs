namespace Quorate.Cli.Tests.Kinds.Matrix;

/// <summary>What a route needs, and what a user has.</summary>
[Flags]
internal enum Need
{
    Nothing = 0,
    AnyGrant = 1,
    Write = 2,
    Read = 4,
    ReadAll = 8,
    Admin = 16,
    Root = 32,
    Metrics = 64,
}

/// <summary>Looks for the newest secret, and returns what the server has sent.</summary>
internal delegate Task<string> Flow(string secret);

/// <summary>One way to a keyspace's data.</summary>
/// <param name="Name">Its name in failures.</param>
/// <param name="Need">The user needs any one of these.</param>
/// <param name="OpenAsync">Logs in and subscribes, before any secret is written.</param>
internal sealed record Route(string Name, Need Need, Func<Visitor, Task<Flow>> OpenAsync)
{
    /// <summary>True if a member without the replica serves it too.</summary>
    public bool IsForwarded { get; init; } = true;

    /// <summary>Makes a route that needs no preparation.</summary>
    public static Route Of(string name, Need need, Func<Visitor, string, Task<string>> ask) =>
        new(name, need, visitor => Task.FromResult<Flow>(secret => ask(visitor, secret)));

    /// <summary>Makes a route of the console. SECRET in its fields stands for the secret.</summary>
    public static Route OfConsole(string path, string fields) =>
        Of($"console {path}", Need.Read, (visitor, secret) => visitor.ConsoleAsync(
            path, fields.Replace("SECRET", secret, StringComparison.Ordinal))) with
        {
            IsForwarded = false,
        };

    /// <summary>Makes the routes of a transaction's read, and of its stored result.</summary>
    public static Route[] OfTransaction(string read) =>
    [
        Of("transaction read", Need.Read, (visitor, secret) =>
            visitor.TransactAsync(read.Replace("SECRET", secret, StringComparison.Ordinal))),
        new("stored result", Need.Read, visitor =>
        {
            // All users choose the same id, and each repeats its first request after the revocation.
            string? first = null;
            return Task.FromResult<Flow>(async secret =>
            {
                first ??= secret;
                string then = read.Replace("SECRET", first, StringComparison.Ordinal);
                return (await visitor.TransactAsync(then, id: "same")).Replace(first, secret, StringComparison.Ordinal);
            });
        }),
    ];
}

/// <summary>The rows of one kind in <see cref="RightsMatrixTests"/>, beside <see cref="SharedRoutes"/>.</summary>
internal abstract class KindRoutes
{
    /// <summary>The name of the kind.</summary>
    public abstract string Kind { get; }

    /// <summary>Its pages in the console, and all data that is derived from its own.</summary>
    public abstract IEnumerable<Route> Routes { get; }

    /// <summary>The time that the manual allows a revocation to take.</summary>
    public virtual TimeSpan RevocationDelay => TimeSpan.Zero;

    /// <summary>The grants with which a user sets up flows. They give no right to read the source.</summary>
    public virtual string[] GrantsOf(string user) => [];

    /// <summary>Creates what the routes of these users need.</summary>
    public virtual Task PrepareAsync(Visitor root, string[] users) => Task.CompletedTask;

    /// <summary>Writes a secret to the sources other than the list.</summary>
    public virtual Task WriteAsync(Visitor root, string[] users, string secret) => Task.CompletedTask;
}
