using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Amqp.Machine;

/// <summary>What a caller may do. A grant applies to <c>VHOST/NAME</c>. The default allows nothing.</summary>
public readonly struct QueueRights
{
    private readonly KvUserAccess? _user;

    private QueueRights(KvUserAccess? user, bool isRoot, string? name = null) =>
        (_user, IsRoot, User) = (user, isRoot, user?.OfCluster?.QualifiedName ?? name);

    /// <summary>True if the caller may do everything, as everybody may without authentication.</summary>
    public bool IsRoot { get; }

    /// <summary>False if the keyspace requires a login, and the caller has none that is still valid.</summary>
    public bool IsKnown => IsRoot || _user is not null;

    /// <summary>The user's name, which is the same for every way to log in; null if there is no user.</summary>
    internal string? User { get; }

    /// <summary>Reads the rights of a caller.</summary>
    public static QueueRights Of(IStoreReader view, in KvCaller caller, KvAccessCache users)
    {
        KvAuthState state = AuthQueries.State(view);
        if (!state.IsEnabled || caller.Credential == KvCredential.Member) { return new(null, isRoot: true); }
        KvUserAccess? user = users.Find(view, state.Revision, caller.User, caller.IsCertified);
        bool isKnown = user is not null
            && AccessRules.Check(view, state, caller, user, KvNeeds.User) == KvRefusal.None;
        return isKnown ? new(user, user!.IsRoot, caller.User) : default;
    }

    /// <summary>True if the caller may consume from the queue, or bind to the exchange.</summary>
    public bool MayRead(string virtualHost, string name) => HasAny(Privileges.Read, virtualHost, name);

    /// <summary>True if the caller may publish to the queue or exchange.</summary>
    public bool MayWrite(string virtualHost, string name) => HasAny(Privileges.Write, virtualHost, name);

    /// <summary>True if the caller may create, change, bind, purge or delete the queue or exchange.</summary>
    public bool MayManage(string virtualHost, string name) => HasAny(Privileges.Manage, virtualHost, name);

    /// <summary>
    /// True if the caller may give a queue a dead-letter target, or an exchange an alternate one. The messages then
    /// reach another queue, so a grant must allow reading them. A keyspace's own roles need no such permission.
    /// </summary>
    public bool MayDivert(string virtualHost, string name) => _user?.OfCluster is null || MayRead(virtualHost, name);

    /// <summary>True if the caller may learn that the queue or exchange exists.</summary>
    public bool MaySee(string virtualHost, string name) => HasAny(Privileges.All, virtualHost, name);

    /// <summary>True if the caller has any right in the virtual host.</summary>
    public bool MayEnter(string virtualHost) => IsRoot || (_user is { } user
        && (user.MayUseSome(KeyOf(virtualHost, ""))
            || (virtualHost == QueueQueries.DefaultHost && user.ExactNames.Any(IsPlain))));

    /// <summary>Reads the rights that a <see cref="User"/> has now, whether it is logged in or not.</summary>
    internal static QueueRights OfUser(IStoreReader view, string name, KvAccessCache users)
    {
        KvAuthState state = AuthQueries.State(view);
        return !state.IsEnabled ? new(null, isRoot: true)
            : users.Find(view, state.Revision, name) is { } user ? new(user, user.IsRoot, name)
            : default;
    }

    /// <summary>True if the caller has a privilege on at least one name in the virtual host.</summary>
    /// <param name="view">The state from which these rights were read.</param>
    /// <param name="privileges">Write, manage or both. A keyspace's own roles do not separate them.</param>
    /// <param name="virtualHost">The virtual host.</param>
    internal bool MayChangeSome(IStoreReader view, Privileges privileges, string virtualHost)
    {
        if (IsRoot || _user is null) { return IsRoot; }
        if (_user.OfCluster is not { } copied)
        {
            return Reach(AuthStore.FindUser(view, User!)!.Roles
                .SelectMany(role => AuthStore.FindRole(view, role)?.Permissions ?? [])
                .Where(static permission => permission.Allows(KvPermissionType.Write)));
        }

        List<KeyspaceGrant> grants = [.. copied.Grants.Where(grant => (grant.Privileges & privileges) != 0)];
        return Reach(grants.Select(static grant => grant.Keys)) || (virtualHost == QueueQueries.DefaultHost
            && grants.Exists(static grant => grant.IsExact && IsPlain(grant.Prefix)));

        bool Reach(IEnumerable<KvPermission> keys) => new KeyIntervals(keys).HasKeyWith(KeyOf(virtualHost, ""));
    }

    // An exact name without a virtual host is in the default one, which has the queues of SQS.
    private bool HasAny(Privileges privileges, string virtualHost, string name) => IsRoot || (_user is { } user
        && (user.HasAny(privileges, KeyOf(virtualHost, name), [])
            || (virtualHost == QueueQueries.DefaultHost && IsPlain(name) && user.HasAnyByName(privileges, name))));

    private static bool IsPlain(string name) => !name.Contains('/', StringComparison.Ordinal);

    private static byte[] KeyOf(string virtualHost, string name) => Encoding.UTF8.GetBytes($"{virtualHost}/{name}");
}
