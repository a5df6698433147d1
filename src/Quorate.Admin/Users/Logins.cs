using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Logs users in: clients get a token (etcdserverpb.Auth/Authenticate), of which the log holds only a hash. The
/// dashboard is answered from this member's own state, so that an operator can log in while there is no leader.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="passwords">Hashes and compares passwords.</param>
/// <param name="users">Replicates new tokens.</param>
/// <param name="spreader">Copies the cluster's users to the keyspaces.</param>
internal sealed class Logins(ServedKeyspace served, Passwords passwords, UserAdmin users, UserSpreader spreader)
{
    private const int TokenBytes = 32;

    private readonly MemberServices _member = served.Member;
    private readonly INodeClient _node = served.Node;
    private readonly ShardId _shard = served.Shard;
    private readonly AuthGate _auth = served.Access.Gate;

    /// <summary>The last logins.</summary>
    public FreshLogins Fresh { get; } = new(served.Node.Time);

    /// <summary>Gives a token for a password. It is good at every member, as soon as this is answered.</summary>
    public async ValueTask<RpcResult> Authenticate(AuthenticateRequest request, RpcCall call)
    {
        try { return await IssueToken(request, call).ConfigureAwait(false); }
        catch (PasswordsBusyException) { return RpcErrors.TooManyRequests; }
    }

    private async ValueTask<RpcResult> IssueToken(AuthenticateRequest request, RpcCall call)
    {
        while (true)
        {
            (IReadView? view, RpcError? error) =
                await served.Read(
                    ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
            if (view is null) { return error!; }
            LoginCandidates found;
            ResponseHeader header;
            KvAuthState state;
            RpcResult otherwise;
            using (view)
            {
                (state, header) = (_auth.StateOf(view), served.Header(served.RevisionOf(view)));
                found = AuthQueries.Candidates(view, request.Name, _node.AgreedTime.ToUnixTimeMilliseconds());
                otherwise = AuthenticateProtocolUser(view, state, request);
                bool mayBeOfCluster = state.TrustsCluster && _auth.ProtocolUsers?.RequireLogin(view) == true;
                if (!state.IsEnabled && !mayBeOfCluster) { return otherwise; }
                if (!state.IsEnabled) { found = found with { Own = null }; }
            }

            if (found.OfCluster is null && otherwise.Error is null) { return otherwise; }
            if (found is { OfCluster: null, Own.HasPassword: false }) { return RpcErrors.NoPasswordUser; }
            KvUser? user = await passwords.Recognize(
                found, new(served.Name, request.Name, request.Password), _member.Auth.PasswordCost, call.Stop)
                .ConfigureAwait(false);
            if (user is null) { return otherwise; }
            if (state.IsSource && !user.UsesOldPassword
                && await users.AddVerifiers(user.Name, user.Password, request.Password, call.Stop)
                    .ConfigureAwait(false))
            {
                // The login succeeds even if a keyspace is down.
                _ = await spreader.TrySpreadAsync(call.Stop).ConfigureAwait(false);
            }

            long revision = state.Revision;
            if (_member.Auth.SignedTokens is { } signed)
            {
                // If the password was changed while it was compared, the revision is an old one.
                return signed.CanSign
                    ? RpcResult.Of(new AuthenticateResponse
                    {
                        Header = header,
                        Token = Fresh.Note(
                            signed.Sign(_shard, user.Name, revision, _node.AgreedTime), user.PasswordRevision),
                    })
                    : RpcErrors.VerifyOnly;
            }

            string token = Fresh.Note(NewToken(), user.PasswordRevision);
            byte[] hash = TokenUses.HashOf(token);
            served.Access.TokenUses.IsRenewalDue(hash, _node.Time.Milliseconds);
            var add = new KvCommand.TokenAdd(
                user.Name, user.PasswordRevision, hash, served.Access.TokenUses.LifeMilliseconds);
            RpcResult added = await users.Administer(
                add, call with { IsMember = true },
                header => new AuthenticateResponse { Header = header, Token = token }).ConfigureAwait(false);

            // The password was changed while it was compared.
            if (added.Error != RpcErrors.OldAuthRevision) { return added; }
        }
    }

    /// <summary>True if users are asked for, as far as this node knows.</summary>
    public async ValueTask<bool> AsksForUsers(CancellationToken stop)
    {
        ReadResult read = await _node.ReadAsync(_shard, ReadLevel.Local, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view) { return _auth.StateOf(view).IsEnabled; }
    }

    /// <summary>Looks at a password, which takes as long as any login.</summary>
    /// <returns>The revision of the password; or why it is not taken.</returns>
    public async ValueTask<(long Revision, RpcError? Error)> Recognize(
        string name, string password, CancellationToken stop)
    {
        bool hasLeader = _node.StatusOf(_shard) is { Leader.IsNone: false };
        ReadResult read = await _node.ReadAsync(
            _shard, hasLeader ? ReadLevel.Linearizable : ReadLevel.Local, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return (0, RpcErrors.Of(read.Outcome)); }
        LoginCandidates found;
        using (view) { found = AuthQueries.Candidates(view, name, _node.AgreedTime.ToUnixTimeMilliseconds()); }

        // Callers go on with the name alone, which means the cluster's user if there is one.
        if (found.OfCluster is not null) { found = found with { Own = null }; }
        try
        {
            KvUser? user = await passwords
                .Recognize(found, new(served.Name, name, password), _member.Auth.PasswordCost, stop)
                .ConfigureAwait(false);
            return user is not null ? (user.PasswordRevision, null) : (0, RpcErrors.AuthFailed);
        }
        catch (PasswordsBusyException) { return (0, RpcErrors.TooManyRequests); }
    }

    // Any other client continues without a login, and is refused where that matters.
    private RpcResult AuthenticateProtocolUser(IReadView view, in KvAuthState state, AuthenticateRequest request)
    {
        if (state is { IsEnabled: true, IsOnlyLocked: false }) { return RpcErrors.AuthFailed; }
        string token = ProtocolLogin.TokenOf(request.Name, request.Password);
        return _auth.ProtocolUsers is { } own && own.RequireLogin(view)
            && ProtocolLogin.IsAdministrator(own, view, token)
            ? RpcResult.Of(new AuthenticateResponse { Header = served.Header(served.RevisionOf(view)), Token = token })
            : state.IsEnabled ? RpcErrors.AuthFailed : RpcErrors.AuthNotEnabled;
    }

    private static string NewToken() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(TokenBytes));
}
