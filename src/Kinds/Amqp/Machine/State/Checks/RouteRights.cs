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
        return QueueQueries.VirtualHosts(view).Sum(host => rights.Paused(view, host).Count());
    }

    /// <summary>Describes the paused routes of a virtual host.</summary>
    public IEnumerable<PausedRoute> Paused(IStoreReader view, string host)
    {
        if (!AuthQueries.State(view).IsEnabled) { yield break; }
        foreach (BindingDefinition one in QueueQueries.Bindings(view, host))
        {
            if (host == QueueQueries.DefaultHost && one.Arguments[SnsSubscription.Endpoint] is not null
                && SnsTopic.Find(view, one.Source) is { } topic)
            {
                var subscription = new SnsSubscription(one);
                Route[] paused = [.. subscription.Routes.Where(each => IsPaused(view, each))];
                if (paused.Length > 0) { yield return Describe(view, subscription.ArnIn(topic), paused); }
            }
            else if (one.Route() is { } route && IsPaused(view, route))
            {
                string target = $"{(one.IsToExchange ? "exchange" : "queue")} '{one.Destination}'";
                yield return Describe(view, $"binding '{one.RoutingKey}' from '{one.Source}' to {target}", route);
            }
        }

        foreach ((string type, string name, Route? route) in QueueQueries.Queues(view, host)
            .Select(static one => ("dead letters", one.Name, one.Route()))
            .Concat(QueueQueries.Exchanges(view, host)
                .Select(static one => ("alternate exchange", one.Name, one.Route()))))
        {
            if (IsPaused(view, route)) { yield return Describe(view, $"{type} of '{name}'", route!); }
        }
    }

    /// <summary>True if a route must carry no message. One that is null has no author, and never pauses.</summary>
    public bool IsPaused(IStoreReader view, Route? route)
    {
        if (route is null) { return false; }
        if (route.Verdict.Judge != _identity) { route.Verdict = (_identity, Leaks(view, route)); }
        return route.Verdict.IsPaused;
    }

    // The routes differ only in their targets.
    private PausedRoute Describe(IStoreReader view, string name, params Route[] routes)
    {
        (string user, string host, string? source) = (routes[0].Author, routes[0].Host, routes[0].Source);
        var author = QueueRights.OfUser(view, user, _grants);
        IEnumerable<string> lacks = routes.Where(one => one.Target is { } target && !author.MayWrite(host, target))
            .Select(static one => $"write on '{one.Target}'");
        if (source is not null && !author.MayRead(host, source)) { lacks = lacks.Prepend($"read on '{source}'"); }
        return new(name, ClusterUser.Shown(user), string.Join(", ", lacks));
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
