using System.Collections.Immutable;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>
/// The identifiers that a kind's clients keep, for <c>KindEpochTests</c>. A method fails while the server is not ready,
/// and the caller then repeats it.
/// </summary>
internal abstract class IdSample
{
    /// <summary>One instance of every class that derives from this one.</summary>
    public static ImmutableArray<IdSample> All { get; } =
    [
        .. typeof(IdSample).Assembly.GetTypes()
            .Where(static type => type.IsSubclassOf(typeof(IdSample)) && !type.IsAbstract)
            .Select(static type => (IdSample)Activator.CreateInstance(type)!),
    ];

    /// <summary>The names of the kinds that it uses. It writes to the first.</summary>
    public abstract string[] Kinds { get; }

    /// <summary>Writes a value. Returns its identifier, followed by others that must never be issued again.</summary>
    /// <param name="to">Returns the connection to a kind.</param>
    /// <param name="value">A word that no other write has.</param>
    public abstract Task<string[]> WriteAsync(Func<string, KindConnection> to, string value);

    /// <summary>Returns the value that an identifier names; null if the protocol reports that it is gone.</summary>
    public abstract Task<string?> FindAsync(Func<string, KindConnection> to, string id);
}
