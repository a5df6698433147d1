using Quorate.Core;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Decides which site evaluates a request.</summary>
internal static class SiteChoice
{
    /// <summary>True once all members can compare versions before a request, and log the changes of streams.</summary>
    public static bool HasSiteQuorums(this TableKeyspace keyspace) => keyspace.Node.Level >= FeatureLevel.SiteQuorums;

    /// <summary>Returns the site that evaluates a request while it is heard, or null for the nearest one.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="map">Its sites.</param>
    /// <param name="quorum">W or R of the request.</param>
    /// <param name="slot">The request's first slot, by which members of the release before choose the site.</param>
    public static ShardId? PreferredSite(this TableKeyspace keyspace, Keyspace map, int quorum, int slot)
    {
        if (!keyspace.HasSiteQuorums()) { return map.HasRegions ? null : map.Sites[slot % map.Sites.Length].Shard; }

        // The oldest site, so that an added site never takes over.
        return map.HasRegions && quorum == 1 ? null : map.Sites.Min(static site => site.Shard);
    }

    /// <summary>True if a site may expire items now. An expiry is a write, so it runs where the others do.</summary>
    public static bool MayExpire(this TableKeyspace keyspace, Keyspace map, ShardId site) =>
        keyspace.Sites.Local(site).IsCaughtUp
        && (!keyspace.HasSiteQuorums() || keyspace.PreferredSite(map, map.Quorums.Write, slot: 0) is not { } first
            || keyspace.Sites.Heard(map, first).Find(one => !map.SiteOf(one)!.IsCatchingUp) == site);
}
