using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>Changes the sites of keyspaces, in their records and in the placement map together.</summary>
internal sealed class SiteBook(ClusterBooks books, PlacementBook placements)
{
    /// <summary>Why a keyspace cannot begin with these sites; None if it can.</summary>
    public KvRefusal Against(KvCommand.KeyspaceCreate create, int level)
    {
        bool isSound = create is { Groups: 1, Copies: 0, Places.IsEmpty: true, Sites: [{ IsAddedLater: false }, ..] }
            && create.Quorums.AreValidFor(create.Sites.Length)
            && KeyspaceRules.AreSiteRegions([.. create.Sites.Select(static site => site.Region)]);
        if (!isSound) { return KvRefusal.Malformed; }

        // A restore must work on a smaller cluster too. The planner separates the sites when it can.
        if (create.Restore is not null && level >= FeatureLevel.SiteQuorums)
        {
            return create.Sites.All(HasMembers) ? KvRefusal.None : KvRefusal.KeyspacePlaces;
        }

        NodeId[] members = [.. create.Sites.SelectMany(static site => site.Members)];
        return create.Sites.All(CanBegin) && members.Distinct().Count() == members.Length
            ? KvRefusal.None
            : KvRefusal.KeyspacePlaces;
    }

    /// <summary>Gives a keyspace its sites, in the entry that creates it.</summary>
    public void Create(KvCommand.KeyspaceCreate create, LogIndex at, IStoreWriter store)
    {
        foreach (SitePlacement place in create.Sites)
        {
            Keyspace keyspace = books.Keyspaces.FindIncludingRestoring(create.Name)!;
            ImmutableArray<KeyspaceSite> sites = keyspace.Sites.Add(NewSite(place, store));
            Write(
                keyspace with { Sites = sites, SitesVersion = 1, Quorums = create.Quorums }, place.Members.Length, at,
                store);
        }
    }

    /// <summary>Applies an operator's change.</summary>
    public KvRefusal Change(KvCommand.KeyspaceSites change, LogIndex at, IStoreWriter store)
    {
        if (books.Keyspaces.Find(change.Keyspace) is not { HasSites: true } keyspace)
        {
            return KvRefusal.KeyspaceNotFound;
        }

        KeyspaceSite? removed = keyspace.SiteOf(change.Removed);
        if (keyspace.SitesVersion != change.Version || (removed is null && change.Removed != default))
        {
            return KvRefusal.SitesChanged;
        }

        if (change.Added is { } place)
        {
            if (!CanBegin(place)
                || place.Members.Any(placements.Table!.MembersOfOtherSites(keyspace, change.Removed).Contains))
            {
                return KvRefusal.KeyspacePlaces;
            }

            bool isFull = books.Keyspaces.ShardCount >= KeyspaceRules.MaxKeyspaces;
            if (removed is null && isFull) { return KvRefusal.TooManyKeyspaces; }
        }

        int copies = change.Added?.Members.Length ?? 0;
        return Exchange(keyspace with { Quorums = change.Quorums }, removed, change.Added, copies, at, store);
    }

    /// <summary>Applies what a site's own members or the planner ask for.</summary>
    public void Change(PlacementChange.Site change, LogIndex at, IStoreWriter store)
    {
        if (books.Keyspaces.Find(change.Shard) is not { } keyspace || keyspace.SiteOf(change.Shard) is not { } site
            || placements.Table?.Find(change.Shard) is not { } placed)
        {
            return;
        }

        if (change.IsCaughtUp)
        {
            ImmutableArray<KeyspaceSite> sites = keyspace.Sites.Replace(site, site with { IsCatchingUp = false });
            Write(keyspace with { Sites = sites }, copies: 0, at, store);
            return;
        }

        if (!change.Members.IsEmpty && !HasMembers(new(site.Region, change.Members))) { return; }
        ImmutableArray<NodeId> members = !change.Members.IsEmpty
            ? change.Members
            : [.. placed.Desired.Where(static one => one.Role == ReplicaRole.Voter).Select(static one => one.Node)];
        if (!members.IsEmpty)
        {
            _ = Exchange(keyspace, site, new(site.Region, members), placed.ReplicationFactor, at, store);
        }
    }

    private KvRefusal Exchange(
        Keyspace keyspace, KeyspaceSite? removed, SitePlacement? place, int copies, LogIndex at, IStoreWriter store)
    {
        if (keyspace.IsRestoring) { return KvRefusal.Restoring; }
        ImmutableArray<KeyspaceSite> sites = keyspace.Sites;
        int position = removed is null ? sites.Length : sites.IndexOf(removed);
        if (removed is not null) { sites = sites.RemoveAt(position); }
        if (sites.All(static site => site.IsCatchingUp)) { return KvRefusal.LastFilledSite; }
        if (place is not null) { sites = sites.Insert(position, NewSite(place with { IsAddedLater = true }, store)); }
        if (!keyspace.Quorums.AreValidFor(sites.Length)
            || !KeyspaceRules.AreSiteRegions([.. sites.Select(static site => site.Region)]))
        {
            return KvRefusal.Malformed;
        }

        Write(keyspace with { Sites = sites, SitesVersion = keyspace.SitesVersion + 1 }, copies, at, store);
        return KvRefusal.None;
    }

    private bool CanBegin(SitePlacement place) =>
        HasMembers(place) && place.Members.All(member => placements.Table!.TraitsOf(member).IsInRegion(place.Region));

    private bool HasMembers(SitePlacement place) =>
        (place.Region.Length == 0 ? place.Members.Length == 1 : !place.Members.IsEmpty)
        && placements.Against(place.Members, place.Members.Length) == KvRefusal.None;

    private KeyspaceSite NewSite(SitePlacement place, IStoreReader store) =>
        new(books.Keyspaces.Next, place.Region, placements.VotersAt(place.Members, store))
        {
            IsAddedLater = place.IsAddedLater,
            IsCatchingUp = place.IsAddedLater,
        };

    private void Write(Keyspace keyspace, int copies, LogIndex at, IStoreWriter store)
    {
        KeyspaceList before = books.Keyspaces;
        books.SetSites(keyspace, store);
        placements.Follow(before, books.Keyspaces, copies, at, store);
    }
}
