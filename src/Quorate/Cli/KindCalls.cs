using System.CommandLine;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Cli;

/// <summary>The connection options of one command, and its calls to the commands of a kind's door.</summary>
internal sealed class KindCalls
{
    /// <summary>The default of <c>--timeout</c> for a command that answers at once.</summary>
    public const double DefaultSeconds = 7;

    private readonly string _kind;
    private readonly EndpointsOption _endpoints;
    private readonly Option<double> _timeout;
    private readonly Option<string> _format = Common.Format();

    /// <summary>Adds the options to a command.</summary>
    public KindCalls(Verb verb, string kind, double timeoutSeconds = DefaultSeconds)
    {
        (_kind, _endpoints, _timeout) = (kind, new(defaultKeyspace: kind), Common.Timeout(timeoutSeconds));
        verb.Add(_endpoints);
        verb.Add(_timeout);
        verb.Add(_format);
    }

    /// <summary>True if the user wants JSON.</summary>
    public bool IsJson(ParseResult parsed) => Common.IsJson(parsed, _format);

    /// <summary>Sends a request, and returns the payload of the reply.</summary>
    public async Task<ReadOnlyMemory<byte>> CallAsync(
        ParseResult parsed, KindCommandRequest request, bool isWrite, CancellationToken stop)
    {
        request.Kind = _kind;
        using RpcClient client = Common.Client(parsed, _endpoints);
        TimeSpan timeout = Common.TimeoutOf(parsed, _timeout);
        try
        {
            return (await VerbCalls.CallAsync(client, Rpcs.KindCommand, request, timeout, isWrite, stop))
                .Payload.Memory;
        }
        catch (CliException e) when (e.InnerException?.Message == FailureClassifier.NoSpace)
        {
            throw new CliException(
                e.Code,
                "The keyspace has reached its quota, or a disk is full. Free some space, or raise the quota with "
                + "'quorate keyspace update'.", e);
        }
    }
}
