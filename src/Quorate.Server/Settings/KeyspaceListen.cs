using Quorate.FrontDoors.Host;
using Quorate.StateMachines.Cluster;

namespace Quorate.Settings;

/// <summary>A port for one keyspace: <c>NAME=URL</c>.</summary>
/// <param name="Keyspace">Its name; the keyspace need not exist yet.</param>
/// <param name="Url">Where its clients connect; the scheme says by which protocol.</param>
internal sealed record KeyspaceListen(string Keyspace, ServerUrl Url)
{
    /// <summary>True if the keyspace is to be made when there is none of that name. Default: false, an operator makes it.</summary>
    public bool IsMade { get; init; }

    /// <summary>True if the other one is for the same keyspace, and speaks the same.</summary>
    public bool IsLike(KeyspaceListen other) => other.Keyspace == Keyspace && other.Url.SchemeName == Url.SchemeName;

    /// <summary>Reads one.</summary>
    /// <param name="text">As written.</param>
    /// <param name="schemes">Of the protocols that keyspaces are served by.</param>
    /// <param name="listen">The port, unless something is wrong.</param>
    /// <returns>What is wrong with it, as the end of a sentence that starts with the setting's name; null if nothing is.</returns>
    public static string? TryParse(string text, IReadOnlyList<UrlScheme> schemes, out KeyspaceListen? listen)
    {
        listen = null;
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        if (equals <= 0) { return $"has '{text}', which is not NAME=http://host:port"; }
        string name = text[..equals];
        if (!KeyspaceRules.IsName(name))
        {
            return $"has '{name}'; a keyspace's name is 1 to {KeyspaceRules.MaxNameLength} of a-z, 0-9, '.', '-' and '_', a letter or digit first";
        }

        if (ServerUrl.TryParseOwn(text[(equals + 1)..], schemes, out ServerUrl? url) is { } problem) { return problem; }
        listen = new KeyspaceListen(name, url!);
        return null;
    }
}
