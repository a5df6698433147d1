using System.CommandLine;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;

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
        ParseResult parsed, KindCommandRequest request, bool isWrite, CancellationToken stop) =>
        (await SendAsync(parsed, request, isWrite, keyspace: null, stop)).Payload.Memory;

    /// <summary>Sends a request to a keyspace. Null means the one that the command line names.</summary>
    public async Task<KindCommandResponse> SendAsync(
        ParseResult parsed, KindCommandRequest request, bool isWrite, string? keyspace, CancellationToken stop)
    {
        request.Kind = _kind;
        using RpcClient client = Common.Client(parsed, _endpoints, keyspace);
        TimeSpan timeout = Common.TimeoutOf(parsed, _timeout);
        try
        {
            return await VerbCalls.CallAsync(client, Rpcs.KindCommand, request, timeout, isWrite, stop);
        }
        catch (CliException e) when (IsUnknownToMember(request, e.Message))
        {
            throw new CliException(
                ExitCode.Precondition,
                "The member runs an older version, which lacks this command. Upgrade all members first."
                + (ClusterKeyAdmin.Serves(request.Command)
                    ? " Until then, use 'quorate s3 key', 'dynamodb key' or 'sqs key', without an expiry."
                    : ""), e);
        }
        catch (CliException e) when (e.InnerException?.Message == FailureClassifier.NoSpace)
        {
            throw new CliException(
                e.Code,
                "The keyspace has reached its quota, or a disk is full. Free some space, or raise the quota with "
                + "'quorate keyspace update'.", e);
        }
    }

    // Such a member advises another keyspace, although this is the right one.
    private bool IsUnknownToMember(KindCommandRequest request, string error) =>
        error.Contains("does not have this command", StringComparison.Ordinal)
        && (request.Kind == KeyspaceRules.DefaultName || error.Contains($"kind {_kind},", StringComparison.Ordinal));
}
