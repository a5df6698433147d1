using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>Decides which grants count in a virtual host, and remembers that. One thread at a time.</summary>
/// <remarks>
/// Both parts of <c>VHOST/NAME</c> can have slashes. A grant with a separator therefore belongs to one virtual host,
/// the longest that it begins with.
/// </remarks>
public sealed class HostGrants
{
    private const int MaxRemembered = 10_000;

    private readonly KvAccessCache _users = new();
    private readonly Dictionary<(KvUserAccess User, string Host), KvUserAccess> _byHost = [];
    private long _revision;

    /// <summary>False below feature level 26, where a grant covers every joined name that begins with it.</summary>
    internal bool IsStrict { get; set; } = true;

    /// <summary>Refuses to add or delete a virtual host if a grant would then leave or reach existing names.</summary>
    internal static OpResult? CheckChange(QueueState state, string host)
    {
        if (!state.Has(FeatureLevel.VirtualHostGrants)) { return null; }
        VirtualHost? outer = null;
        for (int end = host.LastIndexOf('/'); end > 0 && outer is null; end = host.LastIndexOf('/', end - 1))
        {
            outer = state.Topology.Host(host[..end]);
        }

        if (outer is null) { return null; }
        string start = host[(outer.Name.Length + 1)..] + '/';
        byte[] prefix = Encoding.UTF8.GetBytes(host + '/');
        var users = new KvAccessCache();
        bool hasNames = outer.Queues.Keys.Concat(outer.Exchanges.Keys)
            .Any(name => name.StartsWith(start, StringComparison.Ordinal));
        return !hasNames || UserNames(state.Store).Find(HasGrant) is not { } holder ? null : new OpResult(
            ReplyCode.PreconditionFailed,
            $"a grant of user '{ClusterUser.Shown(holder)}' would move between vhost '{host}' and the names "
            + $"'{start}...' in vhost '{outer.Name}'; first revoke the grants that begin with '{host}/'");

        bool HasGrant(string name) => users.Find(state.Store, state.Users.Revision, name) is { } user
            && user.Without(key => key.Span.StartsWith(prefix)) != user;
    }

    /// <summary>Returns the users of the cluster and those of the keyspace.</summary>
    internal static List<string> UserNames(IStoreReader view) =>
    [
        .. ClusterUsers.CopiedNames(view).ToList().Select(name => ClusterUsers.Find(view, name)?.QualifiedName)
            .OfType<string>().Concat(AuthQueries.Users(view).Select(static user => user.Name)),
    ];

    internal KvUserAccess? Find(IStoreReader view, long revision, string name, bool isCertified = false)
    {
        if (revision != _revision) { Forget(); }
        _revision = revision;
        return _users.Find(view, revision, name, isCertified);
    }

    internal KvUserAccess In(IStoreReader view, KvUserAccess user, string host) =>
        !IsStrict ? user : _byHost.GetValueOrDefault((user, host)) ?? Select(view, user, host);

    /// <summary>Must follow each change of the virtual hosts.</summary>
    internal void Forget() => _byHost.Clear();

    private static bool IsOfAnother(IStoreReader view, string grant, string host)
    {
        if (!grant.StartsWith(host + '/', StringComparison.Ordinal))
        {
            // No virtual host has an empty name, so a leading slash is no separator.
            return grant.LastIndexOf('/') > 0 && host.StartsWith(grant, StringComparison.Ordinal);
        }

        for (int end = grant.IndexOf('/', host.Length + 1); end > 0; end = grant.IndexOf('/', end + 1))
        {
            if (QueueQueries.HasVirtualHost(view, grant[..end])) { return true; }
        }

        return false;
    }

    private KvUserAccess Select(IStoreReader view, KvUserAccess user, string host)
    {
        if (_byHost.Count >= MaxRemembered) { Forget(); }
        return _byHost[(user, host)] = user.Without(key => IsOfAnother(view, Encoding.UTF8.GetString(key.Span), host));
    }
}
