using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>Keeps the listings of one cluster client's connection complete while leaderships move.</summary>
internal sealed class KeyListing(MasterChanges masters)
{
    /// <summary>Cluster clients fetch the slot map again after this error.</summary>
    public const string Outdated = "CLUSTERDOWN The masters have changed; fetch the slot map and try again";

    private int _changes = masters.Count();
    private ImmutableArray<KeyspaceGroup> _scanned = [];

    /// <summary>Notes that the client learns of the present masters. Returns true if they have changed.</summary>
    public bool Refresh()
    {
        int known = _changes;
        return (_changes = masters.Count()) != known;
    }

    /// <summary>Notes the shards that this member lists when a scan begins.</summary>
    public void BeginScan(ImmutableArray<KeyspaceGroup> listed) => _scanned = listed;

    /// <summary>True if the last scan began with the shard. Its new master's scan may have passed it.</summary>
    public bool Scans(KeyspaceGroup shard) => _scanned.Any(one => one.Slots.Contains(shard.Slots.First));
}
