using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Common;

/// <summary>Users, roles, permissions and tokens of one store: judges commands, and executes those that change users.</summary>
internal sealed class AuthBook
{
    private readonly KvAccessCache _access = new();
    private readonly TokenBook _tokens = new();
    private KvAuthState _state;

    /// <summary>If not, commands need not be judged.</summary>
    public bool IsEnabled => _state.IsEnabled;

    /// <summary>As <see cref="IStateMachine.NextDeadline"/>, of tokens.</summary>
    public long? NextDeadline => _tokens.NextDeadline;

    // The keyspace can do without a root of its own if the cluster's root still gets in after an unlock.
    private bool NeedsRoot => _state is { IsEnabled: true, IsOnlyLocked: false }
        && !(Mark.IsLocked && _state.Trust == ClusterTrust.Agreed);

    /// <summary>Returns true if the keyspace's own protocol requires a login. Default: it has no users.</summary>
    public Func<IStoreReader, bool> ProtocolRequiresLogin { get; init; } = static _ => false;

    /// <summary>As <see cref="KvAuthState.Revision"/>.</summary>
    public long Revision => _state.Revision;

    /// <summary>As <see cref="IStateMachine.Access"/>.</summary>
    public AccessVersion Mark { get; private set; } = AccessVersion.None;

    public void Open(IStoreReader store)
    {
        _state = AuthStore.ReadState(store);
        Mark = _state.HasCopy ? ClusterUsers.ReadMark(store)! : AccessVersion.None;
        Mark = Mark with { RequiresLogin = _state.IsEnabled };
        _access.Forget();
        _tokens.Open(store);
    }

    public void EndDue(long due, IStoreWriter store) => _tokens.EndDue(due, store);

    public KvRefusal Check(IStoreReader store, in KvCaller caller, KvCommand command) =>
        AccessRules.Check(store, _state, caller, UserOf(store, caller), command);

    public KvRefusal Check(IStoreReader store, in KvCaller caller, in KvNeeds needs) =>
        AccessRules.Check(store, _state, caller, UserOf(store, caller), needs);

    public KvRefusal Check(IStoreReader store, in KvCaller caller, scoped in KvCommand.PutFields put) =>
        AccessRules.Check(store, _state, caller, UserOf(store, caller), put);

    /// <summary>Executes a command. Rules and their order are etcd's.</summary>
    /// <returns>None if it was done, or there was nothing to do; else nothing was done.</returns>
    public KvRefusal Apply(KvCommand.Auth command, long clock, IStoreWriter store)
    {
        switch (command)
        {
            case KvCommand.AuthEnable:
                return Enable(store, keepsVerifiers: _state.IsSource);
            case KvCommand.AuthDisable:
                return Disable(store);
            case KvCommand.UserAdd add:
                return AddUser(add, store);
            case KvCommand.UserDelete delete:
                return DeleteUser(delete.Name, store);
            case KvCommand.UserSetPassword set:
                return SetPassword(set, store);
            case KvCommand.PasswordChange change:
                return ChangedUnless(PasswordRules.Change(change, _state, store), store);
            case KvCommand.PasswordRetire retire:
                return ChangedUnless(PasswordRules.Retire(retire, _state, store), store);
            case KvCommand.AccessKeySet set:
                return ChangedUnless(ClusterKeys.Apply(set, store), store);
            case KvCommand.UserGrantRole grant:
                return GrantRole(grant.User, grant.Role, store);
            case KvCommand.UserRevokeRole revoke:
                return RevokeRole(revoke.User, revoke.Role, store);
            case KvCommand.RoleAdd add:
                return AddRole(add.Name, store);
            case KvCommand.RoleDelete delete:
                return DeleteRole(delete.Name, store);
            case KvCommand.RoleGrant grant:
                return GrantPermission(grant.Name, grant.Permission, store);
            case KvCommand.RoleRevoke revoke:
                return RevokePermission(revoke, store);
            case KvCommand.TokenAdd add:
                return AddToken(add, clock, store);
            case KvCommand.TokenRenew renew:
                TokenBook.Renew(renew, clock, store);
                return KvRefusal.None;
            case KvCommand.KeyspaceGrantSet set:
                return SetGrant(set, store);
            case KvCommand.PublicBucketSet set:
                return SetPublic(set, store);
            case KvCommand.ClusterLock change:
                return SetLock(change, store);
            case KvCommand.VerifierSet set:
                return SetVerifier(set, store);
            case KvCommand.UsersCopy copy:
                return Copy(copy, store);
            case KvCommand.TrustSet set:
                return SetTrust(set.IsTrusted, store);
            default:
                throw Invariant.Unreachable(command);
        }
    }

    private KvUserAccess? UserOf(IStoreReader store, in KvCaller caller) =>
        caller.User.Length == 0 ? null : _access.Find(store, _state.Revision, caller.User, caller.IsCertified);

    private KvRefusal Enable(IStoreWriter store, bool keepsVerifiers)
    {
        if (_state.IsEnabled && !_state.IsOnlyLocked) { return KvRefusal.None; }
        if (CheckRoot(store) is not KvRefusal.None and var refusal) { return refusal; }
        if (!keepsVerifiers) { ClusterUsers.DeleteVerifiers(store, user: null); }

        // The users in a copy may stop counting, and caches notice only a new revision.
        long revision = _state.Revision + (_state.HasCopy ? 1 : 0);
        SetState(_state with { IsEnabled = true, IsOnlyLocked = false, Revision = revision }, store);
        return KvRefusal.None;
    }

    private static KvRefusal CheckRoot(IStoreReader store) =>
        AuthStore.FindUser(store, KvUser.Root) is not { } root ? KvRefusal.RootUserMissing
        : root.IsRoot ? KvRefusal.None
        : KvRefusal.RootRoleMissing;

    private KvRefusal Disable(IStoreWriter store)
    {
        if (!_state.IsEnabled) { return KvRefusal.None; }
        if (_state.IsLocked) { return KvRefusal.ClusterLocked; }
        long revision = _state.Revision + 1;
        SetState(_state with { IsEnabled = false, Revision = revision, TokensSince = revision }, store);
        return KvRefusal.None;
    }

    private KvRefusal AddUser(KvCommand.UserAdd add, IStoreWriter store)
    {
        if (add.Name.Length == 0) { return KvRefusal.UserNameEmpty; }
        if (AuthStore.FindUser(store, add.Name) is not null) { return KvRefusal.UserExists; }
        Changed(store);
        AuthStore.WriteUser(store, new KvUser(add.Name, add.Password, add.HasPassword, _state.Revision, []));
        return KvRefusal.None;
    }

    private KvRefusal DeleteUser(string name, IStoreWriter store)
    {
        if (NeedsRoot && name == KvUser.Root) { return KvRefusal.InvalidAuthManagement; }
        if (AuthStore.FindUser(store, name) is null) { return KvRefusal.UserNotFound; }
        AuthStore.DeleteUser(store, name);
        ClusterUsers.DeleteVerifiers(store, name);
        ClusterKeys.DeleteAllOf(store, name);
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal SetPassword(KvCommand.UserSetPassword set, IStoreWriter store)
    {
        if (AuthStore.FindUser(store, set.Name) is not { } user) { return KvRefusal.UserNotFound; }
        ClusterUsers.DeleteVerifiers(store, set.Name);
        if (user.History is { } history) { user = user with { History = history with { Old = null } }; }
        Changed(store);
        AuthStore.WriteUser(store, user with { Password = user.HasPassword ? set.Password : default, PasswordRevision = _state.Revision });
        return KvRefusal.None;
    }

    private KvRefusal GrantRole(string name, string role, IStoreWriter store)
    {
        if (AuthStore.FindUser(store, name) is not { } user) { return KvRefusal.UserNotFound; }
        if (role != KvUser.Root && AuthStore.FindRole(store, role) is null) { return KvRefusal.RoleNotFound; }
        if (user.Roles.Contains(role)) { return KvRefusal.None; }
        AuthStore.WriteUser(store, user with { Roles = [.. user.Roles.Add(role).OrderBy(static name => name, ByBytes)] });
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal RevokeRole(string name, string role, IStoreWriter store)
    {
        if (NeedsRoot && name == KvUser.Root && role == KvUser.Root) { return KvRefusal.InvalidAuthManagement; }
        if (AuthStore.FindUser(store, name) is not { } user) { return KvRefusal.UserNotFound; }
        if (!user.Roles.Contains(role)) { return KvRefusal.RoleNotGranted; }
        AuthStore.WriteUser(store, user with { Roles = user.Roles.Remove(role) });
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal AddRole(string name, IStoreWriter store)
    {
        if (name.Length == 0) { return KvRefusal.RoleNameEmpty; }
        if (AuthStore.FindRole(store, name) is not null) { return KvRefusal.RoleExists; }
        AuthStore.WriteRole(store, new KvRole(name, []));
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal DeleteRole(string name, IStoreWriter store)
    {
        if (NeedsRoot && name == KvUser.Root) { return KvRefusal.InvalidAuthManagement; }
        if (AuthStore.FindRole(store, name) is null) { return KvRefusal.RoleNotFound; }
        AuthStore.DeleteRole(store, name);
        if (_state.IsSource) { ClusterUsers.WriteGrants(store, name, []); }
        foreach (KvUser user in AuthStore.ReadUsers(store))
        {
            if (user.Roles.Contains(name)) { AuthStore.WriteUser(store, user with { Roles = user.Roles.Remove(name) }); }
        }

        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal GrantPermission(string name, KvPermission permission, IStoreWriter store)
    {
        if (!permission.IsValid) { return KvRefusal.InvalidAuthManagement; }
        if (AuthStore.FindRole(store, name) is not { } role) { return KvRefusal.RoleNotFound; }
        IEnumerable<KvPermission> others = role.Permissions.Where(other => !other.HasKeysOf(permission));
        ImmutableArray<KvPermission> permissions = [.. others.Append(permission).Order(ByKeys)];
        AuthStore.WriteRole(store, role with { Permissions = permissions });
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal RevokePermission(KvCommand.RoleRevoke revoke, IStoreWriter store)
    {
        if (AuthStore.FindRole(store, revoke.Name) is not { } role) { return KvRefusal.RoleNotFound; }
        var revoked = new KvPermission(default, revoke.Key, revoke.RangeEnd);
        ImmutableArray<KvPermission> others = [.. role.Permissions.Where(other => !other.HasKeysOf(revoked))];
        if (others.Length == role.Permissions.Length) { return KvRefusal.PermissionNotGranted; }
        AuthStore.WriteRole(store, role with { Permissions = others });
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal AddToken(KvCommand.TokenAdd add, long clock, IStoreWriter store)
    {
        if (add.Hash.Length != AuthStore.HashBytes) { return KvRefusal.Malformed; }

        // A user of the cluster needs a token also where only the users of a protocol protect the keyspace.
        KvUser? copied = ClusterUsers.FindQualified(store, add.User)?.AsUser;
        if (!_state.IsEnabled && copied is null) { return KvRefusal.AuthNotEnabled; }
        if ((copied ?? AuthStore.FindUser(store, add.User)) is not { HasPassword: true } user)
        {
            return KvRefusal.AuthFailed;
        }

        // The password was compared before the command was proposed, and may have been changed since.
        KvUser? compared = user.PasswordRevision == add.PasswordRevision ? user : user.WithOldPassword();
        if (compared?.PasswordRevision != add.PasswordRevision) { return KvRefusal.OldAuthRevision; }
        _tokens.Add(add, compared.SessionRevision(_state), clock, store);
        return KvRefusal.None;
    }

    private KvRefusal SetGrant(KvCommand.KeyspaceGrantSet set, IStoreWriter store)
    {
        KeyspaceGrant grant = set.Grant;
        if (grant.Right != KeyspaceRight.None && grant.Problem is not null) { return KvRefusal.InvalidAuthManagement; }
        if (AuthStore.FindRole(store, set.Role) is null) { return KvRefusal.RoleNotFound; }
        return ReplaceGrant(set.Role, grant, store);
    }

    private KvRefusal SetPublic(KvCommand.PublicBucketSet set, IStoreWriter store)
    {
        var grant = new KeyspaceGrant(set.Keyspace, set.IsPublic ? KeyspaceRight.Read : KeyspaceRight.None, set.Bucket);
        return PublicBuckets.ProblemOf(set.Keyspace, set.Bucket) is null
            ? ReplaceGrant(PublicBuckets.Role, grant, store)
            : KvRefusal.InvalidAuthManagement;
    }

    private KvRefusal ReplaceGrant(string role, KeyspaceGrant grant, IStoreWriter store)
    {
        bool revokes = grant.Right == KeyspaceRight.None;
        ImmutableArray<KeyspaceGrant> old = ClusterUsers.GrantsOf(store, role);
        ImmutableArray<KeyspaceGrant> others = old.RemoveAll(other => other.Keyspace == grant.Keyspace
            && ((other.Prefix, other.IsExact) == (grant.Prefix, grant.IsExact)
                || (revokes && grant is { Prefix: "", IsExact: false })));
        if (revokes && others.Length == old.Length) { return KvRefusal.PermissionNotGranted; }
        if (others.Length >= KeyspaceGrant.MaxPerRole) { return KvRefusal.TooManyGrants; }
        ClusterUsers.WriteGrants(store, role, revokes ? others : others.Add(grant));
        if (!_state.IsSource) { ClusterUsers.WriteLock(store, isLocked: false, released: 0); }
        _state = _state with { IsSource = true };
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal SetLock(KvCommand.ClusterLock change, IStoreWriter store)
    {
        if (change.IsLocked == _state.IsLocked) { return KvRefusal.None; }
        KvRefusal refusal = change.IsLocked ? Enable(store, keepsVerifiers: true) : KvRefusal.None;
        if (refusal != KvRefusal.None) { return refusal; }
        ClusterUsers.WriteLock(store, change.IsLocked, change.Released);
        _state = _state with { IsSource = true, IsLocked = change.IsLocked };
        Changed(store);
        return KvRefusal.None;
    }

    // The revision stays, because no right changes and signed tokens would expire.
    private KvRefusal SetVerifier(KvCommand.VerifierSet set, IStoreWriter store)
    {
        if (!_state.KeepsVerifiers) { return KvRefusal.InvalidAuthManagement; }
        if (AuthStore.FindUser(store, set.User) is not { } user) { return KvRefusal.UserNotFound; }
        if (!user.Password.Span.SequenceEqual(set.Password.Span)) { return KvRefusal.OldAuthRevision; }
        ClusterUsers.WriteVerifier(store, set.User, set.Machine, set.Verifier.Span);
        return KvRefusal.None;
    }

    private KvRefusal Copy(KvCommand.UsersCopy copy, IStoreWriter store)
    {
        if (copy.Users.Any(static user => user.Name.Length == 0)) { return KvRefusal.Malformed; }
        if (copy.Mark.Digest == Mark.Digest) { return KvRefusal.None; }
        if ((copy.Mark.Sequence, copy.Previous) != (Mark.Sequence + 1, Mark.Digest))
        {
            return KvRefusal.OldAuthRevision;
        }

        // Anyone can lock a cluster whose default keyspace is open, so the lock gives no access that was closed before.
        ClusterTrust trust = _state.Trust == ClusterTrust.Agreed ? ClusterTrust.Agreed
            : copy.Mark.IsLocked && (_state.TrustsCluster || !(_state.IsEnabled || ProtocolRequiresLogin(store)))
                ? ClusterTrust.UntilUnlock
            : ClusterTrust.None;
        long revision = _state.Revision + (copy.Users.Any(static user => user.History?.Old is not null) ? 2 : 1);
        bool hasChanged = ClusterUsers.WriteCopy(store, copy, revision);
        Mark = copy.Mark with { RequiresLogin = _state.IsEnabled };
        KvAuthState state = _state.WithCopy(Mark.IsLocked) with { Trust = trust };
        if (hasChanged || state != _state) { SetState(state with { Revision = revision }, store); }
        return KvRefusal.None;
    }

    private KvRefusal SetTrust(bool isTrusted, IStoreWriter store)
    {
        ClusterTrust trust = isTrusted ? ClusterTrust.Agreed : ClusterTrust.None;
        if (trust == _state.Trust) { return KvRefusal.None; }
        if (!isTrusted && _state.IsLocked) { return KvRefusal.ClusterLocked; }
        if (!isTrusted && _state.IsEnabled && CheckRoot(store) is not KvRefusal.None and var refusal)
        {
            return refusal;
        }

        _state = _state with { Trust = trust };
        Changed(store);
        return KvRefusal.None;
    }

    private KvRefusal ChangedUnless(KvRefusal refusal, IStoreWriter store)
    {
        if (refusal == KvRefusal.None) { Changed(store); }
        return refusal;
    }

    private void Changed(IStoreWriter store) => SetState(_state with { Revision = _state.Revision + 1 }, store);

    private void SetState(KvAuthState state, IStoreWriter store)
    {
        _state = state;
        Mark = Mark with { RequiresLogin = state.IsEnabled };
        AuthStore.WriteState(store, state);
    }

    private static Comparer<string> ByBytes { get; } = Comparer<string>.Create(
        static (left, right) => Encoding.UTF8.GetBytes(left).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(right)));

    private static Comparer<KvPermission> ByKeys { get; } = Comparer<KvPermission>.Create(static (left, right) =>
    {
        int order = left.Key.Span.SequenceCompareTo(right.Key.Span);
        return order != 0 ? order : left.RangeEnd.Span.SequenceCompareTo(right.RangeEnd.Span);
    });
}
