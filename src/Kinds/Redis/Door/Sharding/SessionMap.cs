using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Judges from a connection's commands whether its client has the current slot map. It refuses the listings that would
/// be wrong otherwise, and then makes the client fetch the map.
/// </summary>
/// <param name="session">A session at a port for cluster clients.</param>
internal sealed class SessionMap(RedisSession session)
{
    // A client goes on sending with its old map until the new one has arrived.
    private const int ReloadMilliseconds = 1000;

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private ulong _division = session.Keyspace.SlotMap.ReadNow()?.Division ?? 0;
    private ulong _epoch; // Of the map that the client is known to have.
    private long? _misroutedAt; // When the client last sent a key of another master.
    private (long At, ulong Epoch)? _refused; // The first refusal of a listing, until one is allowed again.
    private ClusterMap? _redirects; // Set while keys of other masters get MOVED.
    private bool _hasRedirected;

    /// <summary>True if the connection has asked for the map. It is then always redirected to the masters.</summary>
    public bool IsFollowed { get; set; }

    /// <summary>True if the client has sent a key of another master, so it may not ask all masters.</summary>
    public bool HasMisrouted => _misroutedAt is not null;

    /// <summary>Notes that the connection has fetched the map.</summary>
    public void NoteFetched(ClusterMap map)
    {
        Trust(map);
        _keyspace.MapFetches.Note(session.Address);
    }

    /// <summary>Checks where a command's keys belong. Returns MOVED for it, or null if it may run.</summary>
    public string? Redirect(CommandSpec spec, Arguments words)
    {
        if (IsFollowed || _keyspace.Sharded is null) { return null; }
        string? moved = null;
        if (CommandSlot.Of(spec, words) is >= 0 and var slot && IsOfOtherMaster(slot))
        {
            // After a pause, the client may have lost its map again, and has not been told so yet.
            long now = _keyspace.Scheduler.CoarseMilliseconds;
            if (_redirects is null && now - _misroutedAt > ReloadMilliseconds) { _refused = null; }
            _misroutedAt = now;
            moved = _redirects?.Redirect(slot);
            _hasRedirected |= moved is not null;
        }

        // One pipeline is enough for a cluster client, and a plain client must be able to go on.
        if (_hasRedirected && !session.HasMoreInput) { (_redirects, _hasRedirected) = (null, false); }
        return moved;
    }

    /// <summary>Trusts a refused client again if its host has fetched the map. Call it before a listing.</summary>
    public async ValueTask ReviewAsync(ClusterMap map)
    {
        if (_refused?.Epoch != map.Epoch) { _refused = null; }
        if (_refused is not { At: var refusedAt }) { return; }
        long since = _misroutedAt is { } at && !map.IsAtFormerMaster ? at - ReloadMilliseconds : refusedAt;
        if (await _keyspace.MapFetches.HasFetchedAsync(session.Address, since).ConfigureAwait(false)) { Trust(map); }
    }

    /// <summary>Returns the error for a listing that begins with an outdated map, or null.</summary>
    public string? ObjectionToListing(ClusterMap map, CommandSpec spec)
    {
        // SCAN may repeat keys, so it can cover the whole keyspace instead.
        string? error = _division < map.Division ? "The slots were divided again; fetch the slot map and try again"
            : spec.Spread == SpreadForm.Cursor ? null
            : map.IsAtFormerMaster && !session.ReadsHere && _epoch != map.Epoch
            ? "This member is no longer a master; fetch the slot map and try again, or send READONLY"
            : HasMisrouted && map.ListsPart
            ? "This connection has sent keys of other masters, but would list only those of this one; "
                + "fetch the slot map and try again, or use a redis:// port"
            : null;
        if (error is null) { return null; }
        _refused ??= (_keyspace.Scheduler.CoarseMilliseconds, map.Epoch);
        (_division, _redirects) = (map.Division, map);
        return $"CLUSTERDOWN {error}";
    }

    private void Trust(ClusterMap map)
    {
        (_epoch, _misroutedAt, _refused, _redirects, _hasRedirected) = (map.Epoch, null, null, null, false);
        _division = map.Division;
    }

    // The client may have a newer map than the one that this member has last read.
    private bool IsOfOtherMaster(int slot) =>
        _keyspace.SlotMap.Known is { } known && known.MasterOf(slot) != session.Member
        && (HasMisrouted || _keyspace.SlotMap.ReadNow()?.MasterOf(slot) != session.Member);
}
