using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// CLIENT TRACKING for one session. While its commands run, invalidations wait and then follow the replies. If one came
/// first, the client would take an old value for a new one.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class SessionTracking(RedisSession session)
{
    private const int MaxHeldBytes = 256 * 1024; // While the client does not read.

    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly Lock _holding = new();
    private readonly List<byte[]> _held = [];
    private readonly List<string> _scriptKeys = []; // That were remembered for scripts alone, which may not read any.
    private string[] _declared = []; // By the scripts of this batch.
    private bool _hasScriptRead; // One of the scripts of this batch, in any part of it.
    private bool _isHolding;
    private int _heldBytes;

    /// <summary>Which invalidations the client wants; null: none.</summary>
    public TrackingMode? Mode { get; private set; }

    /// <summary>Identifies the client in the log, once it has turned tracking on.</summary>
    public ulong Number { get; private set; }

    /// <summary>True if the current batch has a script whose reads are tracked.</summary>
    public bool TracksScripts { get; private set; }

    /// <summary>The <see cref="CommandBatch.Origin"/> of the current batch.</summary>
    public ulong Origin => TracksScripts || Mode is { IsNoLoop: true } ? Number : session.Audit.Origin;

    /// <summary>Begins, changes or ends it. Returns false if there is no memory for the prefixes.</summary>
    public bool TryTrack(TrackingMode? mode)
    {
        if (!_keyspace.Memory.TryRegister(_keyspace.Name, CostOf(mode) - CostOf(Mode))) { return false; }
        if (mode is null || Mode is { } before && before.IsBroadcast != mode.IsBroadcast)
        {
            _keyspace.Tracking.Remove(session);
        }

        Mode = mode;
        if (mode is null) { return true; }
        if (Number == 0) { Number = (ulong)Random.Shared.NextInt64(1, long.MaxValue); }
        _keyspace.Tracking.Add(session, mode);
        return true;
    }

    /// <summary>Continues the tracking of another member. It invalidates all keys, which may have changed.</summary>
    public async ValueTask<bool> TryResumeAsync(byte[] encoded)
    {
        var mode = TrackingMode.Decode(encoded);
        if (mode.IsBroadcast) { await _keyspace.RemoteChanges.FollowAllAsync().ConfigureAwait(false); }
        if (session.User is null || !TryTrack(mode)) { return false; }
        Invalidate(keys: null);
        return true;
    }

    /// <summary>Tells that keys have changed. Any thread.</summary>
    /// <param name="keys">The keys; null: all of them.</param>
    public void Invalidate(List<string>? keys)
    {
        if (Mode is not { } mode || session.Access.IsRevoked) { return; }
        if (keys is not null && session.Access.Caller is { IsUnlimited: false } user)
        {
            keys = keys.FindAll(key => user.MayRead(Encoding.Latin1.GetBytes(key)));
            if (keys.Count == 0) { return; }
        }

        if (mode.RedirectTo == 0)
        {
            if (session.Protocol == 3) { Tell(Message(keys, protocol: 3)); }
        }
        else if (_keyspace.Tracking.Find(mode.RedirectTo) is { } other) { other.Tracking.TakeRedirected(keys); }
        else if (mode is { RedirectMember: { } member, IsBroken: false })
        {
            _keyspace.Feeds.Invalidate(member, mode.RedirectTo, keys);
        }
        else { BreakRedirect(); }
    }

    /// <summary>Sends an invalidation that another client has redirected to this one. Any thread.</summary>
    public void TakeRedirected(List<string>? keys)
    {
        if (session.Protocol == 3 || session.IsSubscribed) { Tell(Message(keys, session.Protocol)); }
    }

    /// <summary>Reports, once, that the client that gets this one's invalidations is gone. Any thread.</summary>
    public void BreakRedirect()
    {
        if (Mode is not { IsBroken: false } mode) { return; }
        mode.IsBroken = true;
        if (session.Protocol != 3) { return; }
        Tell(Encoding.ASCII.GetBytes($">2\r\n$21\r\ntracking-redir-broken\r\n:{mode.RedirectTo}\r\n"));
    }

    /// <summary>Remembers the keys that a batch reads, and holds invalidations. Call it before it runs.</summary>
    public void Begin(CommandBatch batch, bool isTransaction = false)
    {
        (_hasScriptRead, TracksScripts) = (false, false);
        if (Mode is { } mode) { Remember(mode, batch, isTransaction); }
    }

    /// <summary>Notes that a script of the batch has read keys.</summary>
    public void NoteScriptRead() => _hasScriptRead = true;

    /// <summary>
    /// Takes the keys that scripts across slots have read. Those that were not remembered before the read may have
    /// changed since, so the door invalidates them at once.
    /// </summary>
    public void NoteDraftedReads(IEnumerable<string> keys)
    {
        List<string> unknown = [.. keys.Except(_declared, StringComparer.Ordinal)];
        if (unknown.Count > 0) { Invalidate(unknown); }
    }

    /// <summary>Forgets the keys that were remembered for the batch's scripts, if none of them has read any.</summary>
    public void ForgetUnreadScriptKeys()
    {
        if (!_hasScriptRead && _scriptKeys.Count > 0) { _keyspace.Tracking.Forget(session, _scriptKeys); }
    }

    /// <summary>Sends the held invalidations: after the replies, or when the client begins to wait.</summary>
    public void End()
    {
        if (!_isHolding) { return; }
        lock (_holding)
        {
            foreach (byte[] message in _held) { session.Output.Write(message); }
            _held.Clear();
            _heldBytes = 0;
            _scriptKeys.Clear();
            _declared = [];
            _isHolding = false;
        }
    }

    private static long CostOf(TrackingMode? mode) => mode?.Prefixes.Sum(static one => 256 + (2L * one.Length)) ?? 0;

    private void Tell(byte[] message)
    {
        bool isHeld;
        lock (_holding)
        {
            isHeld = _isHolding;
            if (isHeld && (!session.Output.Client.IsBlocked || (_heldBytes += message.Length) <= MaxHeldBytes))
            {
                _held.Add(message);
                return;
            }
        }

        if (isHeld) { session.Output.Drop($"more than {MaxHeldBytes} bytes of invalidations waited for it"); }
        else { session.Output.Push(new PushMessage(message)); }
    }

    private void Remember(TrackingMode mode, CommandBatch batch, bool isTransaction)
    {
        lock (_holding) { _isHolding = true; }
        var keys = new List<string>();
        var places = new List<int>();
        bool isFirst = true;
        bool missesPrefixes = mode.IsBroadcast && _keyspace.Sharded is not null && !_keyspace.RemoteChanges.HasAll;
        batch.ForEach(words =>
        {
            if (CommandTable.Find(words[0]) is { } spec &&
                (spec.IsReadOnly || spec.HasAny(CommandTraits.Scripting)) &&
                (mode.Counts(isFirst || isTransaction) || missesPrefixes))
            {
                places.Clear();
                foreach (KeyPlaces keyPlaces in spec.Keys) { keyPlaces.Find(words, places); }
                TracksScripts |= !mode.IsBroadcast && ScriptRoutes.Concerns(spec);
                List<string> mine = spec.HasAny(CommandTraits.Scripting) ? _scriptKeys : keys;
                foreach (int place in places) { mine.Add(Encoding.Latin1.GetString(words[place])); }
            }

            if (mode is { IsBroadcast: true, IsNoLoop: false }) { InvalidateRemoteWrites(mode, words); }
            isFirst = false;
        });
        mode.Caching = null;
        _declared = [.. _scriptKeys];
        ForgetAway(keys);
        ForgetAway(_scriptKeys);
        if (keys.Count > 0) { _keyspace.Tracking.Remember(session, keys); }
        if (_scriptKeys.Count > 0) { _scriptKeys.RemoveAll(key => !_keyspace.Tracking.Remember(session, [key])); }
    }

    // Other members report the changes of their shards later, but a client must read its own writes at once.
    private void InvalidateRemoteWrites(TrackingMode mode, Arguments words)
    {
        if (_keyspace.Sharded is not { } sharded || CommandTable.Resolve(words) is not { } spec) { return; }
        if (!RedisSession.MayWrite(spec, words, view: null)) { return; }
        if (spec.Name is "flushall" or "flushdb")
        {
            if (sharded.Shards.Any(_keyspace.IsRemote)) { Invalidate(keys: null); }
            return;
        }

        List<string> keys =
        [
            .. from key in CommandKeys.Of(spec, words)
               where _keyspace.IsRemote(sharded.ShardOf(KeySlot.Of(words[key.Place])))
               let name = Encoding.Latin1.GetString(words[key.Place])
               where mode.Prefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal))
               select name,
        ];
        if (keys.Count > 0) { Invalidate(keys); }
    }

    // Nobody here hears what becomes of keys that other members hold: behind the reply he is told that he cannot keep them.
    private void ForgetAway(List<string> keys)
    {
        if (_keyspace.Sharded is not { } sharded) { return; }
        var away = new List<string>();
        keys.RemoveAll(key =>
        {
            bool isAway = _keyspace.IsRemote(sharded.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(key))));
            if (isAway) { away.Add(key); }
            return isAway;
        });
        if (away.Count > 0) { Invalidate(away); }
        if (Mode is { IsBroadcast: true }) { keys.Clear(); } // He hears of the others by their prefix.
    }

    private static byte[] Message(List<string>? keys, int protocol)
    {
        var bytes = new ByteWriter();
        var writer = new ReplyWriter(bytes) { Protocol = protocol };
        if (protocol == 3)
        {
            writer.Push(2);
            writer.Bulk("invalidate"u8);
        }
        else
        {
            writer.Push(3);
            writer.Bulk("message"u8);
            writer.Bulk("__redis__:invalidate"u8);
        }

        if (keys is null)
        {
            writer.NullArray();
            return bytes.ToArray();
        }

        writer.Array(keys.Count);
        foreach (string key in keys) { writer.Bulk(Encoding.Latin1.GetBytes(key)); }
        return bytes.ToArray();
    }
}
