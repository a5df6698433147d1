namespace Quorate.Doors.Host;

/// <summary>How the URLs of a protocol begin. The scheme of a port's URL says what is spoken there.</summary>
/// <param name="Clear">Without encryption: <c>http</c>.</param>
/// <param name="Tls">The same over TLS: <c>https</c>.</param>
/// <param name="UsualPort">For advice.</param>
internal sealed record UrlScheme(string Clear, string Tls, int UsualPort)
{
    /// <summary>Of etcd's API, and between members.</summary>
    public static readonly UrlScheme Http = new("http", "https", 2379);

    /// <summary>The default port of <see cref="Tls"/>, if the protocol has one apart from the usual port.</summary>
    public int? TlsPort { get; init; }

    /// <summary>Finds what a URL begins with; null if it is none of these.</summary>
    /// <param name="word">What stands before <c>://</c>, in any case.</param>
    /// <param name="known">To choose from.</param>
    public static UrlScheme? Find(string word, IEnumerable<UrlScheme> known) => known.FirstOrDefault(
        scheme => scheme.Clear.Equals(word, StringComparison.OrdinalIgnoreCase) || scheme.Tls.Equals(word, StringComparison.OrdinalIgnoreCase));

    /// <summary>All of them, for a sentence: <c>http:// or https://</c>.</summary>
    public static string Names(IEnumerable<UrlScheme> known)
    {
        string[] names = [.. known.SelectMany(static scheme => new[] { $"{scheme.Clear}://", $"{scheme.Tls}://" })];
        return $"{string.Join(", ", names[..^1])} or {names[^1]}";
    }
}
