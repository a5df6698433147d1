using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>Decides which grants count in a virtual host, and remembers that. One thread at a time.</summary>
/// <remarks>
/// Both parts of <c>VHOST/NAME</c> can have slashes. A grant with a separator therefore belongs to one virtual host,
/// the longest that it begins with. Only earlier releases have created two that the same grant can begin with.
/// </remarks>
public sealed class HostGrants
{
    private const int MaxRemembered = 10_000;

    private readonly KvAccessCache _users = new();
    private readonly Dictionary<(KvUserAccess User, string Host), KvUserAccess> _byHost = [];
    private long _revision;

    /// <summary>False below feature level 26, where a grant covers every joined name that begins with it.</summary>
    internal bool IsStrict { get; set; } = true;

    /// <summary>True if a grant for one of two virtual hosts could also mean names in the other.</summary>
    internal static bool Overlap(string one, string other) =>
        one.StartsWith(other + '/', StringComparison.Ordinal) || other.StartsWith(one + '/', StringComparison.Ordinal);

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
