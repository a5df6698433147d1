using Quorate.Doors.Audit;
using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>
/// Identifies the callers of the RPCs that need no quorum. A login needs one, so such a caller may send its name and
/// password in place of a token (<see cref="ProtocolLogin"/>). This member verifies them against its own replica.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="logins">Verifies passwords, as many at a time as for any other login.</param>
internal sealed class LocalLogins(ServedKeyspace served, Logins logins)
{
    /// <summary>The call with its password replaced by the verified user, or the reason to refuse it.</summary>
    public async ValueTask<(RpcCall Call, RpcError? Error)> IdentifyAsync(RpcCall call)
    {
        (string Name, string Password)? login = ProtocolLogin.Read(call.Token);

        // The usual check would wait for a leader before it refuses an anonymous caller.
        bool wouldWait = call is { Token: null, CertificateUser: null, IsMember: false }
            && served.Node.StatusOf(served.Shard) is { Leader.IsNone: true };
        if ((login is null && !wouldWait) || !await logins.AsksForUsers(call.Stop).ConfigureAwait(false))
        {
            return (call, null);
        }

        if (login is not var (name, password)) { return (call, RpcErrors.UserNameEmpty); }
        (_, RpcError? error) = await served.Member.Audit.WatchLoginAsync(
            logins.Recognize(name, password, call.Stop), RpcServer.DoorName, served.Name, name, call.From ?? "")
            .ConfigureAwait(false);

        // The token may be that of a user of the keyspace's own protocol, which the usual check knows.
        if (error is not null && served.Access.Gate.ProtocolUsers is not null) { return (call, null); }
        served.Member.Audit.Write(
            AuditedRpcs.Describe(AuditEvent.Login, served.Name, name, call, request: null, error));
        return error is null ? (call with { Token = null, CertificateUser = name }, null) : (call, error);
    }
}
