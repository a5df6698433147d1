using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/*
 * What the client keeps in a cache of his own. While commands of his are under way, what he is told of changes waits: behind their replies it is right whatever these have shown, and
 * before them he would take an old value for a new one.
 */
internal sealed partial class RedisSession
{
    private readonly Lock _holding = new();
    private readonly List<byte[]> _held = [];
    private bool _hasScriptRead; // One of the scripts of this batch, in any part of it.
    private readonly List<string> _scriptKeys = []; // That were remembered for scripts alone, which may not read any.
    private bool _isHolding;

    /// <summary>What he wants to be told; null: nothing.</summary>
    public TrackingMode? Tracking { get; private set; }

    /// <summary>Begins, changes or ends it.</summary>
    public void Track(TrackingMode? mode)
    {
        if (mode is null || Tracking is { } before && before.IsBroadcast != mode.IsBroadcast) { Keyspace.Tracking.Remove(this); }
        Tracking = mode;
        if (mode is not null) { Keyspace.Tracking.Add(this, mode); }
    }

    /// <summary>Tells that keys have changed. Any thread.</summary>
    /// <param name="keys">The keys; null: all of them.</param>
    public void Invalidate(List<string>? keys)
    {
        if (Tracking is not { } mode) { return; }
        if (mode.RedirectTo == 0)
        {
            if (Protocol == 3) { Tell(Message(keys, protocol: 3)); }
        }
        else if (Keyspace.Tracking.Find(mode.RedirectTo) is { } other) { other.TakeRedirected(keys); }
        else if (mode is { RedirectMember: { } member, IsBroken: false })
        {
            Keyspace.Feeds.Invalidate(member, mode.RedirectTo, keys);
        }
        else { BreakRedirect(); }
    }

    /// <summary>Sends an invalidation that another client has redirected to this one. Any thread.</summary>
    public void TakeRedirected(List<string>? keys)
    {
        if (Protocol == 3 || IsSubscribed) { Tell(Message(keys, Protocol)); }
    }

    /// <summary>Reports, once, that the client that gets this one's invalidations is gone. Any thread.</summary>
    public void BreakRedirect()
    {
        if (Tracking is not { IsBroken: false } mode) { return; }
        mode.IsBroken = true;
        if (Protocol != 3) { return; }
        Tell(Encoding.ASCII.GetBytes($">2\r\n$21\r\ntracking-redir-broken\r\n:{mode.RedirectTo}\r\n"));
    }

    private void Tell(byte[] message)
    {
        lock (_holding)
        {
            if (_isHolding)
            {
                _held.Add(message);
                return;
            }
        }

        Output.Push(message);
    }

    // To be done before the commands are looked at by anybody.
    private void BeginTracked(CommandBatch batch, bool isTransaction = false)
    {
        _hasScriptRead = false;
        if (Tracking is not { } mode) { return; }
        lock (_holding) { _isHolding = true; }
        var keys = new List<string>();
        var places = new List<int>();
        bool isFirst = true;
        batch.ForEach(words =>
        {
            if (CommandTable.Find(words[0]) is { } spec && (spec.IsReadOnly || spec.Group == "scripting") && (mode.Counts(isFirst || isTransaction) || (mode.IsBroadcast && Keyspace.Spread is not null)))
            {
                places.Clear();
                foreach (KeyPlaces keyPlaces in spec.Keys) { keyPlaces.Find(words, places); }
                List<string> mine = spec.Group == "scripting" ? _scriptKeys : keys;
                foreach (int place in places) { mine.Add(Encoding.Latin1.GetString(words[place])); }
            }

            isFirst = false;
        });
        mode.Caching = null;
        ForgetAway(keys);
        ForgetAway(_scriptKeys);
        if (keys.Count > 0) { Keyspace.Tracking.Remember(this, keys); }
        if (_scriptKeys.Count > 0) { _scriptKeys.RemoveAll(key => !Keyspace.Tracking.Remember(this, [key])); }
    }

    // Nobody here hears what becomes of keys that other members hold: behind the reply he is told that he cannot keep them.
    private void ForgetAway(List<string> keys)
    {
        if (Keyspace.Spread is not { } spread) { return; }
        var away = new List<string>();
        keys.RemoveAll(key =>
        {
            bool isAway = Keyspace.IsAway(spread.ShardOf(KeySlot.Of(Encoding.Latin1.GetBytes(key))));
            if (isAway) { away.Add(key); }
            return isAway;
        });
        if (away.Count > 0) { Invalidate(away); }
        if (Tracking is { IsBroadcast: true }) { keys.Clear(); } // He hears of the others by their prefix.
    }

    private void ForgetScripts()
    {
        if (_scriptKeys.Count > 0) { Keyspace.Tracking.Forget(this, _scriptKeys); }
    }

    // Behind the replies, or when he begins to wait for a key.
    private void EndTracked()
    {
        if (!_isHolding) { return; }
        lock (_holding)
        {
            foreach (byte[] message in _held) { Output.Write(message); }
            _held.Clear();
            _scriptKeys.Clear();
            _isHolding = false;
        }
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
