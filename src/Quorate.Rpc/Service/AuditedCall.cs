using Google.Protobuf;

namespace Quorate.Rpc;

/// <summary>Records one call of the client port in the audit log.</summary>
internal sealed class AuditedCall
{
    private readonly ServedKeyspace _served;
    private readonly string _event;
    private readonly RpcCall _call;
    private readonly string _user;

    private AuditedCall(ServedKeyspace served, string name, RpcCall call)
    {
        (_served, _event, _call) = (served, name, call);
        _user = UserName(); // The call may end the caller's own token.
    }

    /// <summary>Returns null if the call is not audited.</summary>
    public static AuditedCall? Begin(ServedKeyspace served, string path, IMessage? request, RpcCall call) =>
        served.Member.Audit.IsOn && AuditedRpcs.EventOf(path, request) is { } name ? new(served, name, call) : null;

    /// <summary>Records the call, unless another member takes it over.</summary>
    public void End(IMessage? request, RpcError? error)
    {
        if (error == RpcErrors.KeyspaceNotHere) { return; }

        // This member may not have known the token before. A name that an open keyspace has ignored stays out.
        string user = _user.Length > 0 || ProtocolLogin.NameOf(_call.Token) is not null ? _user : UserName();
        _served.Member.Audit.Write(
            AuditedRpcs.Describe(_event, _served.Name, user, _call, request, error));
    }

    private string UserName() => _served.Access.NameOf(_call);
}
