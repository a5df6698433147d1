using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine.Access;

/// <summary>
/// Who may do what, as of a state in which users are asked for. The role root may do everything; others what an ACL allows, or a permission of their roles, unless an ACL forbids
/// it. Remembers what it has found out as long as neither users nor ACLs change. One thread at a time.
/// </summary>
/// <remarks>
/// Permissions of roles are for keys: here those are <c>topic/NAME</c>, <c>group/NAME</c>, <c>transactional-id/NAME</c> and <c>cluster</c>. So whoever has no tools of Kafka's gives
/// rights as in every other keyspace.
/// </remarks>
public sealed class AccessBook
{
    private const int MostAnswers = 10_000;

    private readonly KvAccessCache _users = new();
    private readonly Dictionary<(string User, string Host, AclOperation Operation, AclResource Resource, string Name), bool> _answers = [];
    private readonly List<Acl> _acls = [];
    private AccessState? _state;

    /// <summary>What a client is told who may not.</summary>
    public static StreamError RefusalOf(AclResource resource) => resource switch
    {
        AclResource.Topic => StreamError.TopicAuthorizationFailed,
        AclResource.Group => StreamError.GroupAuthorizationFailed,
        AclResource.TransactionalId => StreamError.TransactionalIdAuthorizationFailed,
        _ => StreamError.ClusterAuthorizationFailed,
    };

    /// <summary>True of what <see cref="RefusalOf"/> gives.</summary>
    public static bool IsRefusal(StreamError error) => error is StreamError.TopicAuthorizationFailed or StreamError.GroupAuthorizationFailed
        or StreamError.TransactionalIdAuthorizationFailed or StreamError.ClusterAuthorizationFailed;

    /// <summary>The store was replaced: nothing known of it holds any more.</summary>
    public void Forget()
    {
        _users.Forget();
        _state = null;
    }

    /// <summary>True if he still is who he has shown to be.</summary>
    public bool Knows(IStoreReader store, in AccessState state, in StreamCaller caller) => UserOf(store, state, caller) is not null;

    /// <summary>True if he may do everything.</summary>
    public bool IsRoot(IStoreReader store, in AccessState state, in StreamCaller caller) => UserOf(store, state, caller) is { IsRoot: true };

    /// <summary>True if he may do that.</summary>
    public bool Allows(IStoreReader store, in AccessState state, in StreamCaller caller, AclOperation operation, AclResource resource, string name)
    {
        if (UserOf(store, state, caller) is not { } user) { return false; }
        if (user.IsRoot) { return true; }

        // The keyspace's ACLs neither extend nor limit the rights of the cluster's users.
        if (user.OfCluster is not null) { return IsGranted(user, operation, resource, name); }
        if (_state != state)
        {
            _state = state;
            _answers.Clear();
            _acls.Clear();
            _acls.AddRange(AccessQueries.Acls(store));
        }

        var question = (caller.User, caller.Host, operation, resource, name);
        if (_answers.TryGetValue(question, out bool isAllowed)) { return isAllowed; }
        isAllowed = Judge(user, caller, operation, resource, name)
            || (operation == AclOperation.Create && resource == AclResource.Topic && Judge(user, caller, operation, AclResource.Cluster, Acl.Cluster));
        if (_answers.Count >= MostAnswers) { _answers.Clear(); }
        _answers[question] = isAllowed;
        return isAllowed;
    }

    private KvUserAccess? UserOf(IStoreReader store, in AccessState state, in StreamCaller caller)
    {
        bool isCertified = caller.Password == StreamCaller.Certificate;
        KvUserAccess? user = caller.User.Length > 0 ? _users.Find(store, state.Users, caller.User, isCertified) : null;
        bool hasPassword = caller.Password == user?.PasswordRevision || caller.Password == user?.OldestRevision;
        return isCertified || hasPassword ? user : null;
    }

    /// <summary>True if a grant of a user of the cluster allows an operation.</summary>
    internal static bool IsGranted(KvUserAccess user, AclOperation operation, AclResource resource, string name)
    {
        Privileges needed = (operation, resource) switch
        {
            (AclOperation.Read, _) => Privileges.Read,
            (AclOperation.Write or AclOperation.IdempotentWrite, _) => Privileges.Write,

            // The description of a group has its members and its offsets, which do not concern a producer.
            (AclOperation.Describe or AclOperation.DescribeConfigs, AclResource.Group) =>
                Privileges.Read | Privileges.Manage,
            (AclOperation.Describe or AclOperation.DescribeConfigs, _) => Privileges.All,
            _ => Privileges.Manage,
        };
        foreach (KeyspaceGrant grant in user.PrefixGrants)
        {
            if ((grant.Privileges & needed) != 0 && Covers(grant, operation, resource, name)) { return true; }
        }

        // An exact name without a type is a topic's, and no topic has a slash in its name.
        return resource != AclResource.Cluster
            && ((resource == AclResource.Topic && user.HasAnyByName(needed, name))
                || user.HasAnyByName(needed, KeyOf(resource, name)));
    }

    // A prefix applies to topics, groups and transactional ids alike. The cluster is for administrators.
    private static bool Covers(KeyspaceGrant grant, AclOperation operation, AclResource resource, string name)
    {
        if (resource == AclResource.Cluster)
        {
            return operation == AclOperation.DescribeConfigs && grant.Prefix.Length == 0;
        }

        // A change topic has the data of another keyspace, so a grant must name it or cover all keyspaces.
        bool isChanges = resource == AclResource.Topic && name.StartsWith(TopicNames.Changes, StringComparison.Ordinal);
        bool coversChanges = grant.Prefix.StartsWith(TopicNames.Changes, StringComparison.Ordinal)
            || grant is { Keyspace: KeyspaceGrant.All, Prefix: "" };
        return (!isChanges || coversChanges) && name.StartsWith(grant.Prefix, StringComparison.Ordinal);
    }

    private static string KeyOf(AclResource resource, string name) => resource switch
    {
        AclResource.Topic => "topic/" + name,
        AclResource.Group => "group/" + name,
        AclResource.TransactionalId => "transactional-id/" + name,
        _ => "cluster",
    };

    private bool Judge(KvUserAccess user, in StreamCaller caller, AclOperation operation, AclResource resource, string name)
    {
        bool isAllowed = IsPermitted(user, operation, resource, name);
        foreach (Acl acl in _acls)
        {
            if (!acl.IsAbout(resource, name) || !acl.IsOf(caller.User, caller.Host)) { continue; }
            if (acl.Permission == AclPermission.Allow) { isAllowed |= acl.Implies(operation); }
            else if (acl.Operation == AclOperation.All || acl.Operation == operation) { return false; }
        }

        return isAllowed;
    }

    private static bool IsPermitted(KvUserAccess user, AclOperation operation, AclResource resource, string name)
    {
        byte[] key = Encoding.UTF8.GetBytes(KeyOf(resource, name));
        return (operation is AclOperation.Read or AclOperation.Describe or AclOperation.DescribeConfigs && user.MayRead(key, []))
            || (operation != AclOperation.Read && user.MayWrite(key, []));
    }
}
