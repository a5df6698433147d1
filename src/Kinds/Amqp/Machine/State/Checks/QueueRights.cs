using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Amqp.Machine;

/// <summary>What a caller may do. A grant applies to <c>VHOST/NAME</c>. The default allows nothing.</summary>
public readonly struct QueueRights
{
    private readonly KvUserAccess? _user;
    private readonly IStoreReader _view;
    private readonly HostGrants _grants;

    // Without a user, the rights are those of root.
    private QueueRights(IStoreReader view, HostGrants grants, KvUserAccess? user = null, string? name = null)
    {
        (_view, _grants, _user) = (view, grants, user);
        (IsRoot, User) = (user?.IsRoot ?? true, user?.OfCluster?.QualifiedName ?? name);
    }

    /// <summary>True if the caller may do everything, as everybody may without authentication.</summary>
    public bool IsRoot { get; }

    /// <summary>False if the keyspace requires a login, and the caller has none that is still valid.</summary>
    public bool IsKnown => IsRoot || _user is not null;

    /// <summary>The user's name, which is the same for every way to log in; null if there is no user.</summary>
    internal string? User { get; }

    /// <summary>Reads the rights of a caller. They are valid as long as the view.</summary>
    public static QueueRights Of(IStoreReader view, in KvCaller caller, HostGrants users)
    {
        KvAuthState state = AuthQueries.State(view);
        if (!state.IsEnabled || caller.Credential == KvCredential.Member) { return new(view, users); }
        KvUserAccess? user = users.Find(view, state.Revision, caller.User, caller.IsCertified);
        bool isKnown = user is not null
            && AccessRules.Check(view, state, caller, user, KvNeeds.User) == KvRefusal.None;
        return isKnown ? new(view, users, user, caller.User) : default;
    }

    /// <summary>True if the caller may consume from the queue, or bind to the exchange.</summary>
    public bool MayRead(string virtualHost, string name) => HasAny(Privileges.Read, virtualHost, name);

    /// <summary>True if the caller may publish to the queue or exchange.</summary>
    public bool MayWrite(string virtualHost, string name) => HasAny(Privileges.Write, virtualHost, name);

    /// <summary>True if the caller may create, change, bind, purge or delete the queue or exchange.</summary>
    public bool MayManage(string virtualHost, string name) => HasAny(Privileges.Manage, virtualHost, name);

    /// <summary>
    /// True if the caller may give a queue a dead-letter target, or an exchange an alternate one. The messages then
    /// reach another queue, so a grant must allow reading them. Below feature level 26, own roles are exempt.
    /// </summary>
    public bool MayDivert(string virtualHost, string name) =>
        (_user?.OfCluster is null && _grants is not { IsStrict: true }) || MayRead(virtualHost, name);

    /// <summary>True if the caller may learn that the queue or exchange exists.</summary>
    public bool MaySee(string virtualHost, string name) => HasAny(Privileges.All, virtualHost, name);

    /// <summary>True if the caller has any right in the virtual host.</summary>
    public bool MayEnter(string virtualHost) => HasSome(Privileges.All, virtualHost);

    /// <summary>Reads the rights that a <see cref="User"/> has now, whether it is logged in or not.</summary>
    internal static QueueRights OfUser(IStoreReader view, string name, HostGrants users)
    {
        KvAuthState state = AuthQueries.State(view);
        return !state.IsEnabled ? new(view, users)
            : users.Find(view, state.Revision, name) is { } user ? new(view, users, user, name)
            : default;
    }

    /// <summary>True if the user has lost none of its earlier grants.</summary>
    internal bool Keeps(in QueueRights earlier) => IsRoot || (earlier._user is { } old && _user?.Keeps(old) == true);

    /// <summary>True if the caller has a privilege on at least one name in the virtual host.</summary>
    internal bool HasSome(Privileges privileges, string virtualHost) => IsRoot
        || (_user is { } user && (_grants.In(_view, user, virtualHost).MayUseSome(KeyOf(virtualHost, ""), privileges)
            || (virtualHost == QueueQueries.DefaultHost
                && user.ExactNames.Any(name => IsPlain(name) && user.HasAnyByName(privileges, name)))));

    // An exact name without a virtual host is in the default one, which has the queues of SQS.
    private bool HasAny(Privileges privileges, string virtualHost, string name)
    {
        if (IsRoot || _user is null) { return IsRoot; }

        // The default exchange reaches every queue, so its empty name stands for all names. '0' follows '/'.
        byte[] end = name.Length == 0 && _grants.IsStrict ? Encoding.UTF8.GetBytes(virtualHost + '0') : [];
        return _grants.In(_view, _user, virtualHost).HasAny(privileges, KeyOf(virtualHost, name), end)
            || (virtualHost == QueueQueries.DefaultHost && IsPlain(name) && _user.HasAnyByName(privileges, name));
    }

    private static bool IsPlain(string name) => !name.Contains('/', StringComparison.Ordinal);

    private static byte[] KeyOf(string virtualHost, string name) => Encoding.UTF8.GetBytes($"{virtualHost}/{name}");
}
