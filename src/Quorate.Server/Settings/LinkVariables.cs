using System.Text.RegularExpressions;

namespace Quorate.Settings;

/// <summary>
/// Recognizes the variables that Kubernetes sets for each Service of a namespace, and Docker for each link. For a
/// service named quorate or etcd they share the prefix of the server's settings. Both the name and the value must have
/// the generated form, so that a mistyped setting such as <c>QUORATE_PORT=2379</c> is still reported.
/// </summary>
internal static partial class LinkVariables
{
    /// <summary>True if the variable describes a service and is no setting.</summary>
    public static bool IsLink(string name, IReadOnlyDictionary<string, string> environment)
    {
        string line = $"{name}={environment[name]}";
        if (Address().IsMatch(line) || IsLinkName(name, environment)) { return true; }

        // Docker also passes on each variable of the linked container, as ALIAS_ENV_NAME.
        int end = name.IndexOf("_ENV_", StringComparison.Ordinal);
        return end > 0 && (IsLinkName($"{name[..end]}_NAME", environment)
            || (environment.ContainsKey($"{name[..end]}_PORT") && IsLink($"{name[..end]}_PORT", environment)));
    }

    // Docker's ALIAS_NAME=/container/alias. For the alias quorate this is the variable of the setting --name.
    private static bool IsLinkName(string name, IReadOnlyDictionary<string, string> environment) =>
        environment.GetValueOrDefault(name, "").Split('/') is ["", { Length: > 0 }, var alias]
        && name == $"{alias.ToUpperInvariant().Replace('-', '_')}_NAME";

    [GeneratedRegex("""
        ^[^=]+_(
          SERVICE_HOST=.+ | SERVICE_PORT(_\w+)?=\d+
          | PORT(_\d+_(TCP|UDP|SCTP)(_START|_END)?)?=(tcp|udp|sctp)://.+
          | PORT_\d+_(TCP|UDP|SCTP)_(PROTO|ADDR|PORT|PORT_START|PORT_END)=.+
        )$
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Address();
}
