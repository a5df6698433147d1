using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc.Transactions;

/// <summary>What the credentials of a part mean in its keyspace.</summary>
/// <param name="Caller">As <see cref="PartRequest.Caller"/>.</param>
/// <param name="OfProtocol">As <see cref="PartRequest.ProtocolLogin"/>.</param>
internal sealed record PartLogin(KvCaller? Caller, (string User, string Password)? OfProtocol = null)
{
    private static readonly PartLogin Anonymous = new(Caller: null);

    /// <summary>Checks credentials. A keyspace that requires no login ignores them.</summary>
    /// <param name="service">The keyspace.</param>
    /// <param name="view">Its first shard.</param>
    /// <param name="credentials">The part's.</param>
    /// <param name="stop">Ends the wait for a processor that compares passwords.</param>
    /// <returns>Null if the keyspace does not accept them.</returns>
    public static async ValueTask<PartLogin?> CheckAsync(
        RpcService service, IReadView view, PartCredentials credentials, CancellationToken stop)
    {
        AuthGate gate = service.Served.Access.Gate;
        KvAuthState state = gate.StateOf(view);
        if (credentials.IsAnonymous) { return state.IsEnabled ? null : Anonymous; }
        if (credentials.OnBehalfOf is { } relayed)
        {
            return !state.IsEnabled ? Anonymous
                : AuthQueries.Candidates(view, relayed).OfCluster is { } known
                ? new(new KvCaller(KvCredential.Token, known.QualifiedName, state.Revision))
                : null;
        }

        bool protocolRequiresLogin = gate.ProtocolUsers?.RequireLogin(view) == true;
        bool hasUsers = state.IsEnabled || (state.TrustsCluster && protocolRequiresLogin);
        if (ProtocolLogin.Read(credentials.Token) is not var (name, password))
        {
            return hasUsers ? Identify(gate, view, state, credentials) : Anonymous;
        }

        bool hasProtocolUsers = state.IsEnabled
            ? state.IsOnlyLocked && protocolRequiresLogin
            : protocolRequiresLogin || (gate.ProtocolUsers is not null && credentials.IsOfPart);
        PartLogin? otherwise = hasProtocolUsers ? new(null, (name, password)) : hasUsers ? null : Anonymous;
        if (!hasUsers) { return otherwise; }
        long now = service.Served.Node.AgreedTime.ToUnixTimeMilliseconds();
        LoginCandidates found = AuthQueries.Candidates(view, name, now);
        if (hasProtocolUsers)
        {
            if (found.OfCluster is null) { return otherwise; }
            found = found with { Own = null };
        }

        KvUser? user = await service.Admin.Passwords
            .Recognize(found, new(service.Served.Name, name, password), service.Served.Member.Auth.PasswordCost, stop)
            .ConfigureAwait(false);

        // Like a token, this caller is refused by a shard that has a newer password.
        return user is null ? otherwise : new(new KvCaller(KvCredential.Token, user.Name, user.SessionRevision(state)));
    }

    private static PartLogin? Identify(AuthGate gate, IReadView view, KvAuthState state, PartCredentials credentials)
    {
        var call = new RpcCall(RequireLeader: false, default, credentials.CertificateUser, credentials.Token);
        (KvCaller caller, KvRefusal refusal) = gate.Identify(call, view);
        bool isValid = refusal == KvRefusal.None
            && gate.Check(view, state with { IsEnabled = true }, caller, KvNeeds.User) == KvRefusal.None;
        if (state.IsEnabled) { return isValid ? new(caller) : null; }

        // Beside the users of its protocol, such a keyspace knows only those of the cluster.
        return isValid && (caller.IsCertified
            ? AuthQueries.Candidates(view, caller.User).OfCluster is not null
            : ClusterUser.IsQualified(caller.User))
            ? new(caller)
            : Anonymous;
    }
}
