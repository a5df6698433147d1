using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Amqp.Machine;

/// <summary>
/// Gives an author to the routes that were set up below feature level 26, or without a login. A user that could have
/// set one up becomes its author on losing that right. An upgrade or a lock alone therefore pauses nothing.
/// </summary>
internal static class PresumedAuthors
{
    /// <summary>True if a command may take a right from a user.</summary>
    public static bool MayRevoke(in CommittedCommand command) => command.Level >= FeatureLevel.IndirectRights
        && KvCommand.KindOf(command.Payload) is KvCommand.Kind.UsersCopy or KvCommand.Kind.UserRevokeRole
            or KvCommand.Kind.RoleDelete or KvCommand.Kind.RoleGrant or KvCommand.Kind.RoleRevoke;

    /// <summary>Returns the present rights of all users who could become an author.</summary>
    public static List<QueueRights> Candidates(QueueState state, IStoreReader store)
    {
        var grants = new HostGrants();
        return !AuthQueries.State(store).IsEnabled || !Unowned(state).Any() ? [] :
        [
            .. HostGrants.UserNames(store).Select(name => QueueRights.OfUser(store, name, grants))
                .Where(static user => user is { IsKnown: true, IsRoot: false }),
        ];
    }

    /// <summary>Compares the <see cref="Candidates"/> from before a change of the users with the present.</summary>
    public static void Assign(QueueState state, List<QueueRights> before)
    {
        before.RemoveAll(user => state.RightsOfUser(user.User!).Keeps(user));
        if (before.Count == 0) { return; }
        foreach (UnownedRoute one in Unowned(state).OrderBy(static one => one.Id))
        {
            if (state.IsPaused(one.Current)) { continue; }
            Route route = one.Blank();
            List<string> authors =
            [
                .. before.Where(user => MaySetUp(user) && !MaySetUp(state.RightsOfUser(user.User!)))
                    .Select(static user => Route.Presumed(user.User!)),
            ];
            string? author = authors.Find(name => state.IsPaused(new(name, route.Host, route.Source, route.Target)))
                ?? (one.Current is null ? authors.FirstOrDefault() : null);
            if (author is not null) { one.SetAuthor(author); }

            bool MaySetUp(QueueRights user) => user.MayManage(route.Host, one.Managed)
                && (route.Source is null || user.MayRead(route.Host, route.Source))
                && (route.Target is null || user.MayWrite(route.Host, route.Target));
        }
    }

    private static IEnumerable<UnownedRoute> Unowned(QueueState state) =>
        state.Topology.Exchanges.SelectMany(static exchange => exchange.Bindings.Values)
            .Where(static one => one.Route?.IsPresumed != false
                && (one.Definition.IsToExchange || !Guards.IsReserved(one.Definition.Destination)))
            .Select(one => new UnownedRoute(
                one.Definition.Id, one.Route, one.Definition.Destination,
                () => (one.Definition with { Author = "" }).Route()!, author => state.Topology.Redefine(one, author)))
            .Concat(state.Topology.Exchanges
                .Where(static one => one.Route?.IsPresumed != false && one.Definition.Alternate is not null)
                .Select(one => new UnownedRoute(
                    one.Id, one.Route, one.Definition.Name, () => (one.Definition with { Author = "" }).Route()!,
                    author => state.Topology.Redefine(one, one.Definition with { Author = author }))))
            .Concat(state.Topology.Queues
                .Where(static one => one.Route?.IsPresumed != false && one.Settings.DeadLetterExchange is not null
                    && (one.Definition with { Applied = null }).Settings().DeadLetterExchange is not null)
                .Select(one => new UnownedRoute(
                    one.Id, one.Route, one.Definition.Name, () => (one.Definition with { Author = "" }).Route()!,
                    author => state.Topology.Redefine(one, one.Definition with { Author = author }))));

    // Setting the route up needs the right to manage the queue or exchange that is named here.
    private sealed record UnownedRoute(
        long Id, Route? Current, string Managed, Func<Route> Blank, Action<string> SetAuthor);
}
