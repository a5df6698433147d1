using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>Judges routes by one state of the users and the virtual hosts. One thread at a time.</summary>
/// <remarks>
/// A route carries messages while its author may read the source and write the target. After that, it does so only if
/// it gives no user more than that user's own grants. Replacing an application's user therefore loses no message.
/// </remarks>
public sealed class RouteRights
{
    private readonly HostGrants _grants = new();
    private readonly Dictionary<string, string[]> _tenantsByHost = new(StringComparer.Ordinal);
    private readonly object _identity = new();

    /// <summary>Counts the paused routes of a keyspace.</summary>
    public static int CountPaused(IStoreReader view)
    {
        var rights = new RouteRights();
        return !AuthQueries.State(view).IsEnabled ? 0 : QueueQueries.VirtualHosts(view)
            .SelectMany(host => QueueQueries.Bindings(view, host).Select(static one => one.Route())
                .Concat(QueueQueries.Queues(view, host).Select(static one => one.Route()))
                .Concat(QueueQueries.Exchanges(view, host).Select(static one => one.Route())))
            .Count(route => rights.IsPaused(view, route));
    }

    /// <summary>True if a route must carry no message. One that is null has no author, and never pauses.</summary>
    public bool IsPaused(IStoreReader view, Route? route)
    {
        if (route is null) { return false; }
        if (route.Verdict.Judge != _identity) { route.Verdict = (_identity, Leaks(view, route)); }
        return route.Verdict.IsPaused;
    }

    private bool Leaks(IStoreReader view, Route route)
    {
        (string host, string? source, string? target) = (route.Host, route.Source, route.Target);
        var author = QueueRights.OfUser(view, route.Author, _grants);
        bool lacksRead = source is not null && !author.MayRead(host, source);
        bool lacksWrite = target is not null && !author.MayWrite(host, target);
        if (!lacksRead && !lacksWrite) { return false; }

        // Grants do not tell who uses a server-named queue, or the queues behind the default exchange.
        if (source is null || string.IsNullOrEmpty(target))
        {
            return !route.IsOfAdministrator || (author.IsKnown && author.MayEnter(host));
        }

        // What an administrator has given to others outlasts it, as its grants do. What it gave to itself does not.
        return route.IsOfAdministrator ? Gains(author) : TenantsOf(view, host).Any(Gains);

        bool Gains(QueueRights user) =>
            (lacksRead && user.MayRead(host, target) && !user.MayRead(host, source))
            || (lacksWrite && user.MayWrite(host, source) && !user.MayWrite(host, target));
    }

    private IEnumerable<QueueRights> TenantsOf(IStoreReader view, string host)
    {
        if (!_tenantsByHost.TryGetValue(host, out string[]? names))
        {
            _tenantsByHost[host] = names =
                [.. HostGrants.UserNames(view).Where(name => QueueRights.OfUser(view, name, _grants).MayEnter(host))];
        }

        return names.Select(name => QueueRights.OfUser(view, name, _grants));
    }
}
