using Google.Protobuf;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Host;

namespace Quorate.Cli;

/// <summary>Calls of the verbs: failures become exit codes and sentences.</summary>
internal static class VerbCalls
{
    /// <summary>What the operator can do about a lost quorum.</summary>
    public const string QuorumRemedy =
        "Start the unreachable members. If they are lost for good, run 'quorate recover', which first prints a plan.";

    private static readonly TimeSpan StatusTime = TimeSpan.FromSeconds(2);

    /// <summary>Calls one RPC.</summary>
    /// <param name="client">Whom to ask.</param>
    /// <param name="method">What to ask.</param>
    /// <param name="request">The question.</param>
    /// <param name="timeout">Time for all of it.</param>
    /// <param name="isWrite">True if an answer that stays out leaves the outcome unknown.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CliException">Any outcome but an answer.</exception>
    public static async Task<TResponse> CallAsync<TRequest, TResponse>(
        RpcClient client, Rpc<TRequest, TResponse> method, TRequest request, TimeSpan timeout, bool isWrite,
        CancellationToken cancellationToken)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        try
        {
            return await client.CallAsync(method, request, timeout, cancellationToken);
        }
        catch (RpcFailure e)
        {
            bool isSilence = e.WasSent && e.Status is StatusCode.DeadlineExceeded or StatusCode.Unavailable;
            if (isSilence && request is not StatusRequest
                && await FindStatusAsync(client, cancellationToken) is { Leader: 0 } status)
            {
                if (HoldReason(status) is { } hold)
                {
                    throw new CliException(CliException.CodeOf(e, isWrite), $"{e.Message}. {hold}", e);
                }

                if (isWrite) { throw Explain(e, isWrite); }
                throw new CliException(
                    CliException.CodeOf(e, isWrite),
                    $"{e.Message} (the member has no leader: it is cut off, or the cluster has lost its quorum). If "
                    + $"--endpoints lacks a running member, add it. {QuorumRemedy}", e);
            }

            throw Explain(e, isWrite);
        }
    }

    /// <summary>What a failure means to whoever typed the command.</summary>
    public static CliException Explain(RpcFailure e, bool isWrite)
    {
        ExitCode code = CliException.CodeOf(e, isWrite);
        string meaning = code switch
        {
            ExitCode.OutcomeUnknown => " (outcome unknown: the write may have been applied, or may still be applied)",
            ExitCode.CannotConnect => " (nothing was sent)",
            _ when isWrite && e.Message == FailureClassifier.NoSpace =>
                " (Quorate did not apply the write; if the server is etcd, read the key to check)",
            _ when e.Status == StatusCode.Unimplemented && e.Message.StartsWith("unknown ", StringComparison.Ordinal) =>
                " (the server runs an older version or is not Quorate; nothing was changed; choose another server with "
                + "--endpoints)",
            _ => "",
        };
        return new CliException(code, $"{e.Message}{meaning}", e);
    }

    /// <summary>Removes the prefix of errors that etcd's clients need. It misleads about other kinds.</summary>
    public static string WithoutPrefix(string text) => text.Replace("etcdserver: ", "", StringComparison.Ordinal);

    /// <summary>Says that the answering member waits to rule out a takeover; null if it does not.</summary>
    public static string? HoldReason(StatusResponse status) => status.Errors
        .Where(static error => error.StartsWith(DirectoryCheck.TakeoverDoubtStart, StringComparison.Ordinal))
        .Select(error => TerminalText.Clean($"Member {Table.Hex(status.Header.MemberId)} reports: {error}"))
        .FirstOrDefault();

    // A member reports its status without a quorum.
    private static async Task<StatusResponse?> FindStatusAsync(RpcClient client, CancellationToken stop)
    {
        try
        {
            return await client.CallAsync(Rpcs.Status, new StatusRequest(), StatusTime, stop);
        }
        catch (RpcFailure)
        {
            return null;
        }
    }
}
