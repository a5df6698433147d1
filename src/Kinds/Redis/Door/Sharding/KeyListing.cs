using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>Keeps the listings of a cluster client's connection complete while leaderships move.</summary>
/// <param name="masters">The changes that make a client's slot map outdated.</param>
/// <param name="host">The latest state of any connection from the same host; null if this is that state.</param>
internal sealed class KeyListing(MasterChanges masters, KeyListing? host)
{
    /// <summary>Cluster clients fetch the slot map again after this error.</summary>
    public const string Outdated = "CLUSTERDOWN The masters have changed; fetch the slot map and try again";

    // A pool opens connections without fetching the map, so a new connection knows only what its host knows.
    private int _changes = host?._changes ?? masters.Count();
    private ImmutableArray<KeyspaceGroup> _scanned = [];

    /// <summary>Notes that the client learns of the present masters. Returns true if they have changed.</summary>
    public bool Refresh()
    {
        int known = _changes;
        _changes = masters.Count();
        host?._changes = _changes;
        return _changes != known;
    }

    /// <summary>Notes the shards that this member lists when a scan begins.</summary>
    public void BeginScan(ImmutableArray<KeyspaceGroup> listed)
    {
        _scanned = listed;
        host?.BeginScan(listed);
    }

    /// <summary>True if the last scan began with the shard. Its new master's scan may have passed it.</summary>
    public bool Scans(KeyspaceGroup shard) =>
        _scanned.Any(one => one.Slots.Contains(shard.Slots.First)) || host?.Scans(shard) == true;
}
