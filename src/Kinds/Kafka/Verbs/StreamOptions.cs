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
    /// <summary>The variable that names Kafka ports.</summary>
    public const string Variable = KafkaDoorKind.EndpointsVariable;

    private const string Default = "kafka://127.0.0.1:9092";

    private static string? KafkaPorts => Environment.GetEnvironmentVariable(Variable) is [_, ..] urls ? urls : null;

    /// <summary>Adds the shared options and the action to a command.</summary>
    public static Verb Runs(this Verb verb, Func<StreamRun, Task> action)
    {
        var endpoints = new EndpointsOption(hasKeyspace: false)
        {
            Description = "Comma-separated addresses of Kafka listeners: URL, HOST:PORT, HOST or PORT. "
                + "Use kafkas:// for TLS, or http:// and https:// for the client port. "
                + $"Default: {Variable}, QUORATE_ENDPOINTS, or {Default}.",
            DefaultValueFactory = static _ => KafkaPorts ?? EndpointsOption.FromVariable ?? Default,
        };
        endpoints.Aliases.Add("--endpoint");
        (Option<double> timeout, Option<string> format) = (Common.Timeout(), Common.Format());
        verb.Add(endpoints);
        verb.Add(timeout);
        verb.Add(format);
        verb.SetAction(async (parsed, stop) =>
        {
            (string text, TimeSpan time) = (parsed.GetValue(endpoints)!, Common.TimeoutOf(parsed, timeout));
            bool isInherited = parsed.GetResult(endpoints) is not { Implicit: false } && KafkaPorts is null
                && EndpointsOption.FromVariable is not null;
            using ClientPortRoute? route = isInherited || text.Split("://") is ["http" or "https", _, ..]
                ? new(Common.EndpointUris(parsed, endpoints), endpoints.Access(parsed), time)
                : null;
            ServerUrl? local = isInherited ? Servers(parsed, endpoints, Default)[0] : null;
            Func<Stream>? tunnel = route is null ? null : await route.OpenAsync(local, stop);
            ImmutableArray<ServerUrl> servers =
                tunnel is not null ? Servers(parsed, endpoints, text, AddressForm.Client)[..1]
                : local is not null ? [local]
                : Servers(parsed, endpoints, text);
            using var client = new StreamClient(servers, endpoints.Tls(parsed) ?? new(), endpoints.User(parsed), time)
            {
                Tunnel = tunnel,
            };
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

    private static ImmutableArray<ServerUrl> Servers(
        ParseResult parsed, EndpointsOption endpoints, string text, AddressForm? form = null)
    {
        string name = parsed.GetResult(endpoints)?.IdentifierToken?.Value ?? Variable;
        form = (form ?? new(KafkaDoorKind.Scheme)) with { PrefersTls = endpoints.HasTls(parsed) };
        return AddressText.TryParseList(name, text, form, out ImmutableArray<ServerUrl> urls, out string? problem)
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
