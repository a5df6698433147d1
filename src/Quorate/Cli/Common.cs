using System.Collections.Immutable;
using System.CommandLine;
using Quorate.Client.Calls;
using Quorate.Settings;

namespace Quorate.Cli;

/// <summary>Options that several verbs share, so that they mean the same everywhere.</summary>
internal static class Common
{
    /// <summary><c>--format text|json</c>.</summary>
    public static Option<string> Format(string standard = "text")
    {
        var option = new Option<string>("--format", "-f")
        {
            Description = $"Output format. Default: {standard}.",
            DefaultValueFactory = _ => standard,
            HelpName = "text|json",
        };
        option.AcceptOnlyFromAmong("text", "json");
        return option;
    }

    /// <summary>True if JSON was asked for.</summary>
    public static bool IsJson(ParseResult parsed, Option<string> format) => parsed.GetValue(format) == "json";

    /// <summary><c>--endpoints a,b</c>; its default is QUORATE_ENDPOINTS, then the local port of etcd.</summary>
    public static EndpointsOption Endpoints() => new();

    /// <summary>The same for verbs that are about the whole cluster: without <c>--keyspace</c>.</summary>
    public static EndpointsOption ClusterEndpoints() => new(hasKeyspace: false);

    /// <summary><c>--timeout</c>, in seconds.</summary>
    public static Option<double> Timeout(double seconds = 7, string purpose = "for a response") => new("--timeout")
    {
        // etcd's servers give up after 5 s and two election timeouts; waiting less would hide their answer.
        Description = $"How long to wait {purpose}, such as 500ms or 2m. A plain number means seconds. "
            + $"Default: {DurationText.Format(TimeSpan.FromSeconds(seconds))}.",
        HelpName = "duration",
        CustomParser = Quantity.Seconds,
        DefaultValueFactory = _ => seconds,
    };

    /// <summary>The endpoints as URLs. <c>host:port</c> means http or, when something of TLS is given, https, as in etcdctl.</summary>
    /// <exception cref="CliException">One cannot be read.</exception>
    public static Uri[] EndpointUris(ParseResult parsed, EndpointsOption endpoints) =>
        EndpointUris(endpoints.Name, parsed.GetValue(endpoints)!, endpoints.HasTls(parsed));

    /// <summary>The same for the value of another flag.</summary>
    /// <exception cref="CliException">One cannot be read.</exception>
    public static Uri[] EndpointUris(string flag, string text, bool preferTls) =>
        [.. Addresses(flag, text, AddressForm.Client with { PrefersTls = preferTls }).Select(url => new Uri(url))];

    /// <summary>Parses comma-separated addresses into complete URLs.</summary>
    /// <exception cref="CliException">One cannot be read.</exception>
    public static string[] Addresses(string flag, string text, AddressForm form) =>
        AddressText.TryParseList(flag, text, form, out ImmutableArray<ServerUrl> urls, out string? problem)
            ? [.. urls.Select(static url => url.Text)]
            : throw new CliException(ExitCode.Usage, problem);

    /// <summary>The name or alias of an option that the user typed.</summary>
    public static string TypedName(ParseResult parsed, Option option) =>
        parsed.GetResult(option)?.IdentifierToken?.Value ?? option.Name;

    /// <summary>Creates a client of the endpoints.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="endpoints">The option.</param>
    /// <param name="keyspace">The keyspace to ask in place of the one that the command line names.</param>
    public static RpcClient Client(ParseResult parsed, EndpointsOption endpoints, string? keyspace = null) =>
        endpoints.Access(parsed, keyspace).Connect(EndpointUris(parsed, endpoints));

    /// <summary>The time to wait; more than zero, at most a day.</summary>
    /// <exception cref="CliException">It is out of range.</exception>
    public static TimeSpan TimeoutOf(ParseResult parsed, Option<double> timeout)
    {
        double seconds = parsed.GetValue(timeout);
        return seconds is > 0 and <= 86_400
            ? TimeSpan.FromSeconds(seconds)
            : throw new CliException(ExitCode.Usage, $"--timeout is {seconds}; it must be more than 0 and at most 86400 seconds.");
    }
}
