using System.Collections.Concurrent;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>What a client wants to be told, as CLIENT TRACKING has it.</summary>
internal sealed class TrackingMode
{
    /// <summary>True to hear of all keys that begin with a prefix, read or not.</summary>
    public bool IsBroadcast { get; init; }

    /// <summary>True if only what follows CLIENT CACHING yes counts.</summary>
    public bool IsOptIn { get; init; }

    /// <summary>True if all but what follows CLIENT CACHING no counts.</summary>
    public bool IsOptOut { get; init; }

    /// <summary>True if the client gets no invalidations for its own writes.</summary>
    public bool IsNoLoop { get; init; }

    /// <summary>The client that gets the messages in his place; 0: he does.</summary>
    public long RedirectTo { get; init; }

    /// <summary>The member that serves that client, if it is another one.</summary>
    public NodeId? RedirectMember { get; set; }

    /// <summary>Set once that client is gone.</summary>
    public bool IsBroken { get; set; }

    /// <summary>Of a broadcast.</summary>
    public HashSet<string> Prefixes { get; } = new(StringComparer.Ordinal);

    /// <summary>What CLIENT CACHING has said of the next command; null: nothing.</summary>
    public bool? Caching { get; set; }

    /// <summary>Reads what <see cref="Encode"/> has written.</summary>
    public static TrackingMode Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var mode = new TrackingMode
        {
            IsBroadcast = reader.Bool(),
            IsOptIn = reader.Bool(),
            IsOptOut = reader.Bool(),
            IsNoLoop = reader.Bool(),
            Caching = reader.Bool() ? reader.Bool() : null,
        };
        while (reader.Remaining > 0 && !reader.Failed) { mode.Prefixes.Add(Encoding.Latin1.GetString(reader.Bytes())); }
        return mode;
    }

    /// <summary>Encodes a mode without a redirection for another member.</summary>
    public byte[] Encode()
    {
        var bytes = new ByteWriter();
        bool[] flags = [IsBroadcast, IsOptIn, IsOptOut, IsNoLoop, Caching.HasValue];
        foreach (bool flag in flags) { bytes.Bool(flag); }
        if (Caching is { } caching) { bytes.Bool(caching); }
        foreach (string prefix in Prefixes) { bytes.Bytes(Encoding.Latin1.GetBytes(prefix)); }
        return bytes.ToArray();
    }

    /// <summary>True if the keys of a command count.</summary>
    public bool Counts(bool isFirst) => !IsBroadcast && (IsOptIn ? Caching == true && isFirst : !(IsOptOut && Caching == false && isFirst));
}

/// <summary>
/// CLIENT TRACKING: clients that keep what they read in a cache of their own are told when it changes. A key is remembered before it is read, so no change is missed; one too many may
/// be told.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class KeyTracking(RedisKeyspace keyspace)
{
    private const int BytesPerReader = 320; // For its entries in both tables, and the key's set of readers.
    private const int MinTrimmedCapacity = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, HashSet<RedisSession>> _readers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, List<RedisSession>> _prefixes = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<(string? Key, ulong Origin, bool IsRead)> _changes = new();
    private readonly Dictionary<ulong, RedisSession> _byNumber = [];
    private readonly Dictionary<RedisSession, HashSet<string>> _clients = []; // With the keys that each is to hear of.
    private volatile int _count;
    private volatile bool _isTelling;
    private int _most = 1_000_000;

    /// <summary>True if anybody wants to know.</summary>
    public bool HasAny => _count > 0;

    /// <summary>True if a client tracks prefixes.</summary>
    public bool HasPrefixes
    {
        get { lock (_gate) { return _prefixes.Count > 0; } }
    }

    /// <summary>For INFO: clients, keys that are remembered, for how many readers, prefixes.</summary>
    public (int Clients, int Keys, int Readers, int Prefixes) Counts
    {
        get { lock (_gate) { return (_clients.Count, _readers.Count, _readers.Values.Sum(static readers => readers.Count), _prefixes.Count); } }
    }

    private TrackingMemory Memory => field ??= TrackingMemory.Of(keyspace.Memory);

    /// <summary>Takes the setting: beyond so many keys some are forgotten, as if they had changed.</summary>
    public void Configure(int most)
    {
        _most = most <= 0 ? int.MaxValue : most;
        Shrink(bytes: 0);
    }

    /// <summary>Invalidates keys until this many bytes are released and the number of keys is allowed.</summary>
    public void Shrink(long bytes)
    {
        List<(RedisSession, string)> forgotten;
        lock (_gate)
        {
            if (bytes == 0 && _readers.Count <= _most) { return; }
            forgotten = [];
            foreach ((string key, HashSet<RedisSession> readers) in _readers)
            {
                if (bytes <= 0 && _readers.Count <= _most) { break; }
                _readers.Remove(key);
                foreach (RedisSession reader in readers)
                {
                    TryRelease(reader, key);
                    forgotten.Add((reader, key));
                    bytes -= CostOf(key);
                }
            }

            Trim();
        }

        foreach ((RedisSession reader, string key) in forgotten) { reader.Tracking.Invalidate([key]); }
    }

    /// <summary>A client begins, or changes his prefixes.</summary>
    public void Add(RedisSession session, TrackingMode mode)
    {
        lock (_gate)
        {
            _clients.TryAdd(session, new HashSet<string>(StringComparer.Ordinal));
            _byNumber[session.Tracking.Number] = session;
            _count = _clients.Count;
            foreach (string prefix in mode.Prefixes)
            {
                if (!_prefixes.TryGetValue(prefix, out List<RedisSession>? all)) { _prefixes[prefix] = all = []; }
                if (!all.Contains(session)) { all.Add(session); }
            }
        }
    }

    /// <summary>A client does not want to know any more.</summary>
    public void Remove(RedisSession session)
    {
        lock (_gate)
        {
            if (!_clients.Remove(session, out HashSet<string>? keys)) { return; }
            _byNumber.Remove(session.Tracking.Number);
            _count = _clients.Count;
            foreach ((string prefix, List<RedisSession> all) in _prefixes.ToArray())
            {
                if (all.Remove(session) && all.Count == 0) { _prefixes.Remove(prefix); }
            }

            foreach (string key in keys) { RemoveReader(session, key); }
            Memory.Add(this, -keys.Sum(CostOf));
            Trim();
        }
    }

    /// <summary>A client has not read keys that he was about to.</summary>
    public void Forget(RedisSession session, List<string> keys)
    {
        lock (_gate)
        {
            if (!_clients.ContainsKey(session)) { return; }
            foreach (string key in keys)
            {
                if (TryRelease(session, key)) { RemoveReader(session, key); }
            }
        }
    }

    /// <summary>A client is about to read keys.</summary>
    /// <returns>True if one of them is new for him.</returns>
    public bool Remember(RedisSession session, List<string> keys)
    {
        bool isNew = false;
        lock (_gate)
        {
            if (!_clients.ContainsKey(session)) { return false; }
            foreach (string key in keys) { isNew |= AddReader(session, key); }
        }

        KeepLimits();
        return isNew;
    }

    /// <summary>Something has happened to a key; it is told with the next <see cref="Tell"/>.</summary>
    public void Note(ReadOnlySpan<byte> key, ulong origin) =>
        _changes.Enqueue((Encoding.Latin1.GetString(key), origin, false));

    /// <summary>Notes that a client's script has read a key, in order with the changes of its shard.</summary>
    public void NoteRead(ReadOnlySpan<byte> key, ulong origin) =>
        _changes.Enqueue((Encoding.Latin1.GetString(key), origin, true));

    /// <summary>Returns the tracking client with an origin, or null.</summary>
    public RedisSession? Find(ulong origin)
    {
        lock (_gate) { return _byNumber.GetValueOrDefault(origin); }
    }

    /// <summary>All keys may have changed.</summary>
    public void NoteAll() => _changes.Enqueue((null, 0, false));

    /// <summary>True until the clients have got all invalidations. A writer's reply must wait for them.</summary>
    public bool HasChanges => !_changes.IsEmpty || _isTelling;

    /// <summary>Tells what was noted. One thread at a time.</summary>
    public void Tell()
    {
        if (_changes.IsEmpty) { return; }
        _isTelling = true;
        var told = new List<(RedisSession Session, List<string>? Keys)>();
        var broadcast = new Dictionary<(RedisSession Session, string Prefix), HashSet<string>>();
        lock (_gate)
        {
            while (_changes.TryPeek(out (string? Key, ulong Origin, bool IsRead) change))
            {
                if (change.Key is null)
                {
                    _readers.Clear();
                    foreach ((RedisSession client, HashSet<string> keys) in _clients)
                    {
                        Memory.Add(this, -keys.Sum(CostOf));
                        keys.Clear();
                        keys.TrimExcess();
                        told.Add((client, null));
                    }
                }
                else if (!change.IsRead) { Collect(change.Key, change.Origin, told, broadcast); }
                else if (_byNumber.GetValueOrDefault(change.Origin) is { Tracking.TracksScripts: true } reader)
                {
                    AddReader(reader, change.Key);
                }

                _changes.TryDequeue(out _);
            }

            Trim();
        }

        foreach ((RedisSession session, List<string>? keys) in told) { session.Tracking.Invalidate(keys); }
        foreach (((RedisSession session, _), HashSet<string> keys) in broadcast)
        {
            session.Tracking.Invalidate([.. keys]);
        }

        _isTelling = false;
        KeepLimits();
    }

    /// <summary>The client that gets another's messages; null if he is gone.</summary>
    public RedisSession? Find(long id) => keyspace.Sessions.GetValueOrDefault(id);

    // A reader hears of a key once, until he reads it again; of a prefix all keys come together.
    private void Collect(string key, ulong origin, List<(RedisSession Session, List<string>? Keys)> told, Dictionary<(RedisSession Session, string Prefix), HashSet<string>> broadcast)
    {
        if (_readers.Remove(key, out HashSet<RedisSession>? readers))
        {
            foreach (RedisSession reader in readers)
            {
                if (IsOwn(reader, origin))
                {
                    _readers.TryAdd(key, [reader]); // He has the new value, and is to hear of the next.
                    continue;
                }

                TryRelease(reader, key);
                told.Add((reader, [key]));
            }
        }

        foreach ((string prefix, List<RedisSession> listeners) in _prefixes)
        {
            if (!key.StartsWith(prefix, StringComparison.Ordinal)) { continue; }
            foreach (RedisSession listener in listeners)
            {
                if (IsOwn(listener, origin)) { continue; }
                if (!broadcast.TryGetValue((listener, prefix), out HashSet<string>? keys)) { broadcast[(listener, prefix)] = keys = new HashSet<string>(StringComparer.Ordinal); }
                keys.Add(key);
            }
        }
    }

    private bool AddReader(RedisSession session, string key)
    {
        if (!_clients[session].Add(key)) { return false; }
        if (!_readers.TryGetValue(key, out HashSet<RedisSession>? readers)) { _readers[key] = readers = []; }
        readers.Add(session);
        Memory.Add(this, CostOf(key));
        return true;
    }

    private void RemoveReader(RedisSession session, string key)
    {
        if (_readers.TryGetValue(key, out HashSet<RedisSession>? readers) && readers.Remove(session) && readers.Count == 0) { _readers.Remove(key); }
    }

    private static bool IsOwn(RedisSession session, ulong origin) =>
        session.Tracking.Mode is { IsNoLoop: true } && session.Tracking.Number == origin;

    // The table of readers may still hold the string of a reader that has left.
    private static long CostOf(string key) => BytesPerReader + (4L * key.Length);

    private bool TryRelease(RedisSession reader, string key)
    {
        HashSet<string> keys = _clients[reader];
        if (!keys.Remove(key)) { return false; }
        if (keys.Capacity > MinTrimmedCapacity + (4L * keys.Count)) { keys.TrimExcess(); }
        Memory.Add(this, -CostOf(key));
        return true;
    }

    private void Trim()
    {
        if (_readers.Capacity > MinTrimmedCapacity + (4L * _readers.Count)) { _readers.TrimExcess(); }
    }

    private void KeepLimits()
    {
        Shrink(bytes: 0);
        Memory.Enforce();
    }
}
