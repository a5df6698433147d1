using System.Collections.Immutable;
using System.CommandLine;
using Quorate.Cli;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>One run of a <c>stream</c> command.</summary>
/// <param name="Parsed">The command line.</param>
/// <param name="Client">Connects, and logs in, at its first request.</param>
/// <param name="IsJson">True if the output is to be JSON.</param>
/// <param name="Stop">Cancels the command.</param>
internal sealed record StreamRun(ParseResult Parsed, StreamClient Client, bool IsJson, CancellationToken Stop)
{
    /// <summary>The standard output.</summary>
    public TextWriter Output => Parsed.InvocationConfiguration.Output;
}

/// <summary>The options that all <c>stream</c> commands share: endpoints, user, TLS, timeout and format.</summary>
internal static class StreamOptions
{
    private const string Variable = "QUORATE_KAFKA_ENDPOINTS";
    private const string Default = "kafka://127.0.0.1:9092";

    /// <summary>Adds the shared options and the action to a command.</summary>
    public static Verb Runs(this Verb verb, Func<StreamRun, Task> action)
    {
        var endpoints = new EndpointsOption(hasKeyspace: false)
        {
            Description = "Comma-separated addresses of Kafka listeners: URL, HOST:PORT, HOST or PORT. "
                + $"Use kafkas:// for TLS. Default: {Variable}, or {Default}.",
            DefaultValueFactory = static _ =>
                Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } urls ? urls : Default,
        };
        endpoints.Aliases.Add("--endpoint");
        (Option<double> timeout, Option<string> format) = (Common.Timeout(), Common.Format());
        verb.Add(endpoints);
        verb.Add(timeout);
        verb.Add(format);
        verb.SetAction(async (parsed, stop) =>
        {
            using var client = new StreamClient(
                Servers(parsed, endpoints), endpoints.Tls(parsed) ?? new(), endpoints.User(parsed),
                Common.TimeoutOf(parsed, timeout));
            try
            {
                await action(new StreamRun(parsed, client, Common.IsJson(parsed, format), stop));
                return (int)ExitCode.Ok;
            }
            catch (StreamException e)
            {
                throw new CliException(ExitCodeOf(e.Error), TerminalText.Clean(e.Message), e);
            }
        });
        return verb;
    }

    private static ImmutableArray<ServerUrl> Servers(ParseResult parsed, EndpointsOption endpoints)
    {
        string name = parsed.GetResult(endpoints)?.IdentifierToken?.Value ?? Variable;
        var form = new AddressForm(KafkaDoorKind.Scheme) { PrefersTls = endpoints.HasTls(parsed) };
        return AddressText.TryParseList(
            name, parsed.GetValue(endpoints)!, form, out ImmutableArray<ServerUrl> urls, out string? problem)
            ? urls
            : throw new CliException(ExitCode.Usage, problem);
    }

    private static ExitCode ExitCodeOf(StreamError error) => error switch
    {
        StreamError.UnknownTopicOrPartition or StreamError.GroupIdNotFound or StreamError.OffsetOutOfRange
            or StreamError.TopicAlreadyExists or StreamError.NonEmptyGroup => ExitCode.Precondition,
        StreamError.RequestTimedOut => ExitCode.OutcomeUnknown,
        _ => ExitCode.Failed,
    };
}
