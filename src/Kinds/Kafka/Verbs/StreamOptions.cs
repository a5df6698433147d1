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

    private const string LocalHost = "127.0.0.1";

    private static string? KafkaPorts => Environment.GetEnvironmentVariable(Variable) is [_, ..] urls ? urls : null;

    /// <summary>Adds the shared options and the action to a command.</summary>
    public static Verb Runs(this Verb verb, Func<StreamRun, Task> action)
    {
        var endpoints = new EndpointsOption(defaultKeyspace: KafkaKind.Machine.Name)
        {
            Description = "Comma-separated addresses of client ports or of Kafka listeners: URL, HOST:PORT, HOST or "
                + "PORT. With authentication, a client port needs the role root. Use kafkas:// for a Kafka listener "
                + $"with TLS. Default: {Variable}, QUORATE_ENDPOINTS, or {LocalHost}.",
            DefaultValueFactory = static _ => "",
        };
        endpoints.Aliases.Add("--endpoint");
        (Option<double> timeout, Option<string> format) = (Common.Timeout(), Common.Format());
        verb.Add(endpoints);
        verb.Add(timeout);
        verb.Add(format);
        verb.SetAction(async (parsed, stop) =>
        {
            TimeSpan time = Common.TimeoutOf(parsed, timeout);
            bool namesKeyspace = endpoints.NamesKeyspace(parsed);
            string? named = parsed.GetResult(endpoints) is { Implicit: false } ? parsed.GetValue(endpoints)
                : namesKeyspace ? null
                : KafkaPorts;
            string text = named ?? EndpointsOption.FromVariable ?? LocalHost;
            bool isInherited = named is null && EndpointsOption.FromVariable is not null;
            bool isClientPort = namesKeyspace || isInherited || text.Split("://") is ["http" or "https", _, ..];
            if (namesKeyspace && text.Split("://") is ["kafka" or "kafkas", _, ..])
            {
                throw new CliException(
                    ExitCode.Usage,
                    "A Kafka listener serves only its own keyspace. Omit --keyspace, or name a client port.");
            }

            using ClientPortRoute? route = !isClientPort && text.Contains("://", StringComparison.Ordinal)
                ? null
                : new(
                    Common.EndpointUris(Common.TypedName(parsed, endpoints), text, endpoints.HasTls(parsed)),
                    endpoints.Access(parsed), time);
            ServerUrl? local = isInherited && !namesKeyspace ? Servers(parsed, endpoints, LocalHost)[0] : null;
            Func<Stream>? tunnel = isClientPort ? await route!.OpenAsync(local, stop) : null;
            ImmutableArray<ServerUrl> servers =
                tunnel is not null ? Servers(parsed, endpoints, text, AddressForm.Client)[..1]
                : local is not null ? [local]
                : Servers(parsed, endpoints, text);
            using var client = new StreamClient(servers, endpoints.Tls(parsed) ?? new(), endpoints.User(parsed), time)
            {
                Tunnel = tunnel,
                FindTunnel = isClientPort || route is null ? null : route.TryOpenAsync,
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
