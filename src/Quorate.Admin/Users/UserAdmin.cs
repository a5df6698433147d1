using System.Text;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Manages the users and roles of a keyspace (etcdserverpb.Auth). Passwords end here: the log holds only their hashes.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="passwords">Hashes and compares passwords.</param>
/// <param name="spreader">Copies the cluster's users to the keyspaces.</param>
internal sealed class UserAdmin(ServedKeyspace served, Passwords passwords, UserSpreader spreader)
{
    private readonly MemberServices _member = served.Member;
    private readonly AuthGate _auth = served.Access.Gate;

    public ValueTask<RpcResult> AuthEnable(AuthEnableRequest request, RpcCall call) =>
        Administer(new KvCommand.AuthEnable(), call, static header => new AuthEnableResponse { Header = header });

    public ValueTask<RpcResult> AuthDisable(AuthDisableRequest request, RpcCall call) =>
        Administer(new KvCommand.AuthDisable(), call, static header => new AuthDisableResponse { Header = header });

    public ValueTask<RpcResult> AuthStatus(AuthStatusRequest request, RpcCall call) =>
        Look(call, KvNeeds.Nothing, (view, header) =>
        {
            KvAuthState state = _auth.StateOf(view);
            return RpcResult.Of(new AuthStatusResponse
            {
                Header = header,
                Enabled = state.IsEnabled,
                AuthRevision = (ulong)state.Revision,
            });
        }, call.Reads is { IsTold: true } ? served.LevelOf(call, isSerializable: false) : null);

    public async ValueTask<RpcResult> UserAdd(AuthUserAddRequest request, RpcCall call)
    {
        bool hasPassword = request.Options is not { NoPassword: true };
        (byte[] password, RpcError? error) =
            await Hash(hasPassword ? request.Password : null, call.Stop).ConfigureAwait(false);
        return error is not null ? error : await Administer(
            new KvCommand.UserAdd(request.Name, password, hasPassword), call,
            static header => new AuthUserAddResponse { Header = header },
            () => AddVerifiers(request.Name, password, request.Password, call.Stop)).ConfigureAwait(false);
    }

    // To oneself, or to root.
    public ValueTask<RpcResult> UserGet(AuthUserGetRequest request, RpcCall call) =>
        LookAs(call, (view, caller, refusal, header) =>
        {
            if (refusal != KvRefusal.None && caller.User != request.Name) { return RpcErrors.Of(refusal); }
            if (AuthQueries.User(view, request.Name) is not { } user) { return RpcErrors.UserNotFound; }
            var response = new AuthUserGetResponse { Header = header };
            response.Roles.AddRange(user.Roles);
            return RpcResult.Of(response);
        });

    public ValueTask<RpcResult> UserList(AuthUserListRequest request, RpcCall call) =>
        Look(call, KvNeeds.Root, static (view, header) =>
        {
            var response = new AuthUserListResponse { Header = header };
            response.Users.AddRange(AuthQueries.Users(view).Select(static user => user.Name));
            return RpcResult.Of(response);
        });

    public ValueTask<RpcResult> UserDelete(AuthUserDeleteRequest request, RpcCall call) => Administer(
        new KvCommand.UserDelete(request.Name), call, static header => new AuthUserDeleteResponse { Header = header });

    public async ValueTask<RpcResult> UserChangePassword(AuthUserChangePasswordRequest request, RpcCall call)
    {
        // Nobody can log in with an empty one any more (etcd).
        (byte[] password, RpcError? error) =
            await Hash(request.Password.Length > 0 ? request.Password : null, call.Stop).ConfigureAwait(false);
        KvCommand.Auth change = served.Node.Level >= FeatureLevel.CredentialRotation
            ? new KvCommand.PasswordChange(request.Name, password, Replaced: 0, KeepsOldUntil: 0, Verifiers: [])
            : new KvCommand.UserSetPassword(request.Name, password);
        return error is not null ? error : await Administer(
            change, call, static header => new AuthUserChangePasswordResponse { Header = header },
            () => AddVerifiers(request.Name, password, request.Password, call.Stop)).ConfigureAwait(false);
    }

    public ValueTask<RpcResult> UserGrantRole(AuthUserGrantRoleRequest request, RpcCall call) => Administer(
        new KvCommand.UserGrantRole(request.User, request.Role), call,
        static header => new AuthUserGrantRoleResponse { Header = header });

    public ValueTask<RpcResult> UserRevokeRole(AuthUserRevokeRoleRequest request, RpcCall call) => Administer(
        new KvCommand.UserRevokeRole(request.Name, request.Role), call,
        static header => new AuthUserRevokeRoleResponse { Header = header });

    public ValueTask<RpcResult> RoleAdd(AuthRoleAddRequest request, RpcCall call) => Administer(
        new KvCommand.RoleAdd(request.Name), call, static header => new AuthRoleAddResponse { Header = header });

    // To those who have it, or to root.
    public ValueTask<RpcResult> RoleGet(AuthRoleGetRequest request, RpcCall call) =>
        LookAs(call, (view, caller, refusal, header) =>
        {
            bool hasIt = AuthQueries.User(view, caller.User) is { } user && user.Roles.Contains(request.Role);
            if (refusal != KvRefusal.None && !hasIt) { return RpcErrors.Of(refusal); }
            if (AuthQueries.Role(view, request.Role) is not { } role) { return RpcErrors.RoleNotFound; }
            var response = new AuthRoleGetResponse { Header = header };
            if (role.Name == KvUser.Root) { response.Perm.Add(ToMessage(KvPermission.OfRoot)); }
            else { response.Perm.AddRange(role.Permissions.Select(ToMessage)); }
            return RpcResult.Of(response);
        });

    public ValueTask<RpcResult> RoleList(AuthRoleListRequest request, RpcCall call) =>
        Look(call, KvNeeds.Root, static (view, header) =>
        {
            var response = new AuthRoleListResponse { Header = header };
            response.Roles.AddRange(AuthQueries.Roles(view).Select(static role => role.Name));
            return RpcResult.Of(response);
        });

    public ValueTask<RpcResult> RoleDelete(AuthRoleDeleteRequest request, RpcCall call) => Administer(
        new KvCommand.RoleDelete(request.Role), call, static header => new AuthRoleDeleteResponse { Header = header });

    public ValueTask<RpcResult> RoleGrantPermission(AuthRoleGrantPermissionRequest request, RpcCall call)
    {
        if (request.Perm is not { } given) { return new(RpcErrors.PermissionNotGiven); }
        var permission = new KvPermission((KvPermissionType)given.PermType, given.Key.Memory, given.RangeEnd.Memory);
        return Administer(
            new KvCommand.RoleGrant(request.Name, permission), call,
            static header => new AuthRoleGrantPermissionResponse { Header = header });
    }

    public ValueTask<RpcResult> RoleRevokePermission(AuthRoleRevokePermissionRequest request, RpcCall call) =>
        Administer(
            new KvCommand.RoleRevoke(request.Role, request.Key.Memory, request.RangeEnd.Memory), call,
            static header => new AuthRoleRevokePermissionResponse { Header = header });

    /// <summary>Replicates a change of users, roles or tokens, and builds the response.</summary>
    /// <remarks>A change of the cluster's users is answered once every keyspace has it.</remarks>
    /// <param name="command">The change.</param>
    /// <param name="call">The caller.</param>
    /// <param name="answer">Builds the response.</param>
    /// <param name="then">Runs after the change, before it is copied to the keyspaces.</param>
    public async ValueTask<RpcResult> Administer(
        KvCommand.Auth command, RpcCall call, Func<ResponseHeader, IMessage> answer,
        Func<ValueTask<bool>>? then = null)
    {
        // Otherwise anyone could become root of a keyspace that its protocol protects, and then take a snapshot.
        if (_auth.ProtocolUsers is not null && !call.IsMember)
        {
            (IReadView? view, RpcError? refusal) = await served.Read(
                ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
            view?.Dispose();
            if (refusal is not null) { return refusal; }
        }

        var bytes = new ByteWriter();
        command.Encode(bytes);
        (KvReply? reply, RpcError? error) = await served.Replicate(bytes.WrittenMemory, call).ConfigureAwait(false);
        if (reply is null) { return error!; }
        if (reply is KvReply.Refused refused) { return RpcErrors.Of(refused.Refusal); }
        if (then is not null) { await then().ConfigureAwait(false); }
        bool isCopied = served.IsDefault && !call.IsMember;
        return isCopied && await spreader.SpreadAsync(call.Stop).ConfigureAwait(false) is { } pending
            ? pending
            : RpcResult.Of(answer(served.Header(reply.Revision)));
    }

    /// <summary>Stores a cluster user's password in the forms that other kinds need, if it lacks any.</summary>
    /// <param name="name">The user.</param>
    /// <param name="hash">The stored hash of the password.</param>
    /// <param name="password">The password.</param>
    /// <param name="stop">Gives up. The user's next login to the default keyspace tries again.</param>
    /// <returns>True if it stored something.</returns>
    public async ValueTask<bool> AddVerifiers(
        string name, ReadOnlyMemory<byte> hash, string password, CancellationToken stop)
    {
        if (!served.IsDefault || hash.IsEmpty || served.Node.Level < FeatureLevel.ClusterUsers) { return false; }
        DoorKind[] kinds;
        ReadResult read = await served.Node.ReadAsync(served.Shard, ReadLevel.Local, stop).ConfigureAwait(false);
        using (IReadView? view = read.View)
        {
            if (view is null || !_auth.StateOf(view).KeepsVerifiers || AuthQueries.User(view, name) is not { } user)
            {
                return false;
            }

            kinds = [.. KindsWithoutVerifier(view, user)];
        }

        bool hasStored = false;
        foreach (DoorKind kind in kinds)
        {
            byte[] verifier = await new Passwords(kind.PasswordForm)
                .Hash(AsOperator(password), _member.Auth.PasswordCost, stop).ConfigureAwait(false);
            RpcResult stored = await Administer(
                new KvCommand.VerifierSet(name, hash, kind.Machine.Id, verifier),
                new RpcCall(RequireLeader: false, stop) { IsMember = true },
                static header => header).ConfigureAwait(false);
            hasStored |= stored.Error is null;
        }

        return hasStored;
    }

    /// <summary>The kinds that need a form of a user's password which the default keyspace lacks.</summary>
    public IEnumerable<DoorKind> KindsWithoutVerifier(IReadView view, KvUser user) => _member.Kinds.All.Where(kind =>
        kind.PasswordForm != PasswordForm.Hash && !user.Password.IsEmpty
        && ClusterUsers.VerifierOf(view, user, kind.Machine.Id).IsEmpty);

    private async ValueTask<RpcResult> Look(
        RpcCall call, KvNeeds needs, Func<IReadView, ResponseHeader, RpcResult> look, ReadLevel? level = null)
    {
        (IReadView? view, RpcError? error) = await served.Read(
            level ?? ReadLevel.Linearizable, call, allowedOnLearner: false, needs).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view) { return look(view, served.Header(served.RevisionOf(view))); }
    }

    // The refusal that the caller gets unless it asks for what is its own.
    private ValueTask<RpcResult> LookAs(
        RpcCall call, Func<IReadView, KvCaller, KvRefusal, ResponseHeader, RpcResult> look) =>
        Look(call, KvNeeds.Nothing, (view, header) =>
        {
            KvRefusal refusal = _auth.Check(view, call, KvNeeds.Root);
            bool isKnown = refusal != KvRefusal.None && _auth.Check(view, call, KvNeeds.User) == KvRefusal.None;
            return look(view, isKnown ? _auth.Identify(call, view).Caller : KvCaller.Nobody, refusal, header);
        });

    // Null: no password; what is made of it is empty.
    private async ValueTask<(byte[] Hash, RpcError? Error)> Hash(string? password, CancellationToken stop)
    {
        if (password is null) { return ([], null); }
        if (Encoding.UTF8.GetByteCount(password) > PasswordHash.MaxPasswordBytes)
        {
            return ([], RpcErrors.PasswordTooLong);
        }

        try
        {
            int cost = _member.Auth.PasswordCost;
            return (await passwords.Hash(AsOperator(password), cost, stop).ConfigureAwait(false), null);
        }
        catch (PasswordsBusyException) { return ([], RpcErrors.TooManyRequests); }
    }

    // A new password takes the operator's turn, so that failing logins do not delay it.
    private LoginAttempt AsOperator(string password) => new(served.Name, KvUser.Root, password);

    private static Permission ToMessage(KvPermission permission) => new()
    {
        PermType = (Permission.Types.Type)permission.Type,
        Key = UnsafeByteOperations.UnsafeWrap(permission.Key),
        RangeEnd = UnsafeByteOperations.UnsafeWrap(permission.RangeEnd),
    };
}
