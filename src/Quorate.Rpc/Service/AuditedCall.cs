using System.Runtime.CompilerServices;
using Google.Protobuf;
using Quorate.Doors.Audit;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Rpc;

/// <summary>Records one call of the client port in the audit log, if the log wants it.</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="path">The RPC.</param>
/// <param name="sort">Its class.</param>
/// <param name="call">The call.</param>
/// <param name="isStream">True for a stream, which can be refused after its token or its user is gone.</param>
internal readonly struct AuditedCall(
    ServedKeyspace served, string path, AuditClass sort, RpcCall call, bool isStream = false)
{
    /// <summary>The error for a change while the log fails. Its status says that nothing has happened.</summary>
    public static readonly RpcError Refusal = new(GrpcStatus.FailedPrecondition, AuditLog.Refusal);

    // The call may end the caller's own token, or outlast it.
    private readonly string _user =
        served.Member.Audit.Wants(sort, served.Name, isStream ? AuditOutcome.Denied : AuditOutcome.Ok)
            ? served.Access.NameOf(call)
            : "";

    /// <summary>Awaits a unary call, and records it. The success of a change waits for its line.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<RpcResult> WatchAsync(
        IMessage? request, ValueTask<RpcResult> serving, bool onlyReads = false)
    {
        RpcResult result = RpcErrors.Canceled; // After an exception, the outcome is unknown.
        AuditReceipt line;
        try { result = await serving.ConfigureAwait(false); }
        finally { line = End(request, result.Error); }
        if (!onlyReads && result.Error is null) { await line.WaitAsync().ConfigureAwait(false); }
        return result;
    }

    /// <summary>Records the call, unless another member takes it over.</summary>
    public AuditReceipt End(IMessage? request, RpcError? error)
    {
        AuditLog log = served.Member.Audit;
        if (!log.Wants(sort, served.Name, AuditedRpcs.OutcomeOf(error)) || error == RpcErrors.KeyspaceNotHere)
        {
            return default;
        }

        // This member may not have known the token before. A name that an open keyspace has ignored stays out.
        bool isKnown = _user.Length > 0 || (error is null && ProtocolLogin.NameOf(call.Token) is not null);
        AuditEvent audited = AuditedRpcs.Describe(
            AuditedRpcs.EventOf(path, request), served.Name, isKnown ? _user : served.Access.NameOf(call), call,
            request, error);
        if (request is KindCommandRequest command && served.Member.Kinds.Find(served.Machine)?.Commands
            .FirstOrDefault(one => one.Name == command.Command)?.DetailsOfKey is { } describe)
        {
            audited = audited with
            {
                Details = [.. audited.Details.SelectMany(one => one.Key == "key" ? describe(one.Value) : [one])],
            };
        }

        return log.Write(request is AuthenticateRequest ? audited : audited with { Class = sort });
    }
}
