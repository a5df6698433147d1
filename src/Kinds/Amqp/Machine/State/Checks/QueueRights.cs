using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Amqp.Machine;

/// <summary>What a caller may do. A grant applies to <c>VHOST/NAME</c>. The default allows nothing.</summary>
public readonly struct QueueRights
{
    private readonly KvUserAccess? _user;

    private QueueRights(KvUserAccess? user, bool isRoot) => (_user, IsRoot) = (user, isRoot);

    /// <summary>True if the caller may do everything, as everybody may without authentication.</summary>
    public bool IsRoot { get; }

    /// <summary>False if the keyspace requires a login, and the caller has none that is still valid.</summary>
    public bool IsKnown => IsRoot || _user is not null;

    /// <summary>Reads the rights of a caller.</summary>
    public static QueueRights Of(IStoreReader view, in KvCaller caller, KvAccessCache users)
    {
        KvAuthState state = AuthQueries.State(view);
        if (!state.IsEnabled || caller.Credential == KvCredential.Member) { return new(null, isRoot: true); }
        KvUserAccess? user = users.Find(view, state.Revision, caller.User, caller.IsCertified);
        bool isKnown = user is not null
            && AccessRules.Check(view, state, caller, user, KvNeeds.User) == KvRefusal.None;
        return isKnown ? new(user, user!.IsRoot) : default;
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

    // An exact name without a virtual host is in the default one, which has the queues of SQS.
    private bool HasAny(Privileges privileges, string virtualHost, string name) => IsRoot || (_user is { } user
        && (user.HasAny(privileges, KeyOf(virtualHost, name), [])
            || (virtualHost == QueueQueries.DefaultHost && IsPlain(name) && user.HasAnyByName(privileges, name))));

    private static bool IsPlain(string name) => !name.Contains('/', StringComparison.Ordinal);

    private static byte[] KeyOf(string virtualHost, string name) => Encoding.UTF8.GetBytes($"{virtualHost}/{name}");
}
