using System.CommandLine;
using Quorate.Cli;
using Quorate.Kafka.Door;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>Where the Kafka port of a server is, and who we are there: what every verb of <c>stream</c> takes.</summary>
internal sealed class StreamOptions
{
    private const string Variable = "QUORATE_KAFKA_ENDPOINTS";
    private const string Default = "kafka://127.0.0.1:9092";

    private readonly EndpointsOption _endpoints = new(hasKeyspace: false)
    {
        Description = $"Kafka ports of servers, separated by commas; kafkas:// with TLS. Default: {Variable}, else {Default}.",
        DefaultValueFactory = static _ => Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } urls ? urls : Default,
    };

    private readonly Option<double> _timeout = Common.Timeout();
    private readonly Option<string> _format = Common.Format();

    /// <summary>Creates them for one verb.</summary>
    public StreamOptions() => _endpoints.Aliases.Add("--endpoint");

    /// <summary>Gives them to it.</summary>
    public Verb AddTo(Verb verb)
    {
        verb.Add(_endpoints);
        verb.Add(_timeout);
        verb.Add(_format);
        return verb;
    }

    /// <summary>True if JSON was asked for.</summary>
    public bool IsJson(ParseResult parsed) => Common.IsJson(parsed, _format);

    /// <summary>Creates a client. Connects, and logs in, at the first request.</summary>
    /// <exception cref="CliException">Something of it cannot be used.</exception>
    public StreamClient Connect(ParseResult parsed)
    {
        string[] urls = parsed.GetValue(_endpoints)!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (urls.Length == 0) { throw new CliException(ExitCode.Usage, "--endpoints is empty; name at least one URL."); }
        string scheme = _endpoints.HasTls(parsed) ? KafkaDoorKind.Scheme.Tls : KafkaDoorKind.Scheme.Clear;
        return new StreamClient([.. urls.Select(url => Read(url, scheme))], _endpoints.Tls(parsed) ?? new(), _endpoints.User(parsed), Common.TimeoutOf(parsed, _timeout));
    }

    private static ServerUrl Read(string text, string scheme)
    {
        string url = text.Contains("://", StringComparison.Ordinal) ? text : $"{scheme}://{text}";
        string? problem = ServerUrl.TryParseOwn(url, [KafkaDoorKind.Scheme], out ServerUrl? parsed);
        return problem is not null ? throw new CliException(ExitCode.Usage, $"--endpoints {problem}.")
            : parsed!.Port > 0 ? parsed : throw new CliException(ExitCode.Usage, $"--endpoints has '{text}'; the port must be 1 to 65535.");
    }
}
