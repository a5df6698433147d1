using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>The channels and patterns that a session listens to.</summary>
/// <param name="session">The session.</param>
internal sealed class SessionSubscriptions(RedisSession session)
{
    private readonly RedisKeyspace _keyspace = session.Keyspace;
    private readonly HashSet<string>[] _subscriptions =
        [new(StringComparer.Ordinal), new(StringComparer.Ordinal), new(StringComparer.Ordinal)];

    // These begin once the client has its confirmation, so that no message comes before it.
    private readonly List<(ChannelKind Kind, string Name)> _toListen = [];
    private MessagePosition? _suspendedAt;

    /// <summary>True if a confirmation is about to be sent. A client that wants no replies still gets it.</summary>
    public bool IsConfirming { get; private set; }

    /// <summary>
    /// True while the output is held until the cluster counts a change. Subscription commands of one pipeline share
    /// that wait.
    /// </summary>
    public bool IsRegistering { get; private set; }

    /// <summary>True if the client listens to anything.</summary>
    public bool HasAny => _subscriptions[0].Count + _subscriptions[1].Count + _subscriptions[2].Count > 0;

    /// <summary>True if the client listens to the invalidations that other clients redirect to it.</summary>
    public bool TakesInvalidations { get; private set; }

    private IEnumerable<(ChannelKind Kind, string Name)> All =>
        _subscriptions.SelectMany(static (names, kind) => names.Select(name => ((ChannelKind)kind, name)));

    private Channels Channels => session.IsSentinel ? session.Sentinel.Events : _keyspace.Channels;

    /// <summary>How many subscriptions of a kind the client has.</summary>
    public int CountOf(ChannelKind kind) => _subscriptions[(int)kind].Count;

    /// <summary>Begins to listen, and confirms each name.</summary>
    public void Subscribe(ChannelKind kind, Arguments words, ReplyWriter reply)
    {
        if (!_keyspace.Memory.TryRegister(_keyspace.Name, CostOf(words.Count - 1, words.Length - words[0].Length)))
        {
            reply.Error(
                $"ERR the subscriptions of this member exceed the limit of {_keyspace.Memory.MaxRegisteredBytes} " +
                "bytes: unsubscribe from others, or raise --request-memory-bytes");
            return;
        }

        if (session.IsSentinel) { Hold(); }
        else { HoldUntilRegistered(); }
        for (int i = 1; i < words.Count; i++)
        {
            string name = Encoding.Latin1.GetString(words[i]);
            TakesInvalidations |= name == "__redis__:invalidate";
            if (_subscriptions[(int)kind].Add(name)) { _toListen.Add((kind, name)); }
            else { ReleaseMemory(name); }
            Confirm(kind, isSubscribed: true, words[i], reply);
        }
    }

    /// <summary>Stops listening, to all if no name is given.</summary>
    public void Unsubscribe(ChannelKind kind, Arguments words, ReplyWriter reply)
    {
        if (HasAny) { HoldUntilRegistered(); }
        HashSet<string> mine = _subscriptions[(int)kind];
        string[] names = words.Count > 1 ? [.. Enumerable.Range(1, words.Count - 1).Select(i => Encoding.Latin1.GetString(words[i]))] : [.. mine];
        foreach (string name in names)
        {
            if (mine.Remove(name)) { Remove(kind, name); }
            Confirm(kind, isSubscribed: false, Encoding.Latin1.GetBytes(name), reply);
        }

        if (names.Length == 0) { Confirm(kind, isSubscribed: false, null, reply); }
    }

    /// <summary>Stops listening to anything, without a word.</summary>
    public void UnsubscribeAll()
    {
        if (HasAny) { HoldUntilRegistered(); }
        for (int kind = 0; kind < _subscriptions.Length; kind++)
        {
            foreach (string name in _subscriptions[kind]) { Remove((ChannelKind)kind, name); }
            _subscriptions[kind].Clear();
        }
    }

    /// <summary>Waits until the cluster counts the subscriptions, and then releases their confirmations.</summary>
    /// <remarks>A client that has none left does not wait for a leader.</remarks>
    public async ValueTask RegisterAsync()
    {
        IsRegistering = false;
        BeginToListen();

        // A Sentinel announces only changes, so it must know the present master before the client relies on it.
        if (session.IsSentinel) { await session.Sentinel.ReadAsync().ConfigureAwait(false); }
        while (!session.IsSentinel && !await _keyspace.Subscriptions.RegisterAsync().ConfigureAwait(false) && HasAny)
        {
            await _keyspace.Scheduler.DelayAsync(SubscriptionRegistry.RetryDelay).ConfigureAwait(false);
            session.Gone.ThrowIfCancellationRequested();
        }

        session.Output.Release();
    }

    /// <summary>Notes that the session has passed its replies to the output. New subscriptions may begin now.</summary>
    /// <remarks>While the output is held they wait, so that one which ends at once never reaches the log.</remarks>
    public void NoteSent()
    {
        IsConfirming = false;
        if (_toListen.Count > 0 && !IsRegistering) { BeginToListen(); }
    }

    /// <summary>Stops the messages before the client moves to another member, and notes their position.</summary>
    public void Suspend()
    {
        if (!HasAny || _suspendedAt is not null) { return; }
        lock (_keyspace.History.Gate)
        {
            _keyspace.Delivery.Deliver();
            foreach ((ChannelKind kind, string name) in All) { Channels.Remove(kind, name, session); }
            _suspendedAt = _keyspace.History.Position;
        }
    }

    /// <summary>Returns shard | entry | count | to the end: kind u8, name bytes. It may be empty.</summary>
    public byte[] Encode()
    {
        if (_suspendedAt is not { } position) { return []; }
        var bytes = new ByteWriter();
        bytes.VarUInt(position.Shard.Value);
        bytes.VarUInt(position.Entry);
        bytes.VarUInt(position.Count);
        foreach ((ChannelKind kind, string name) in All)
        {
            bytes.U8((byte)kind);
            bytes.Bytes(Encoding.Latin1.GetBytes(name));
        }

        return bytes.ToArray();
    }

    /// <summary>Continues the subscriptions of another member. Returns false if a message would be lost.</summary>
    public async ValueTask<bool> TryResumeAsync(byte[] encoded)
    {
        if (Decode(encoded) is not { } position) { return false; }

        // After this read, the replica has applied all that the other member had.
        ReadResult read =
            await _keyspace.Node.ReadAsync(position.Shard, ReadLevel.Linearizable, session.Gone).ConfigureAwait(false);
        if (read.View is null) { return false; }
        read.View.Dispose();
        if (_keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        var own = new Channels(static (_, _) => { });
        foreach ((ChannelKind kind, string name) in All) { own.Add(kind, name, session); }
        lock (_keyspace.History.Gate)
        {
            _keyspace.Delivery.Deliver();
            bool mayHear = All.All(one => session.Access.MayHear(one.Kind, one.Name));
            if (!mayHear || !_keyspace.History.TryReplay(position, own)) { return false; }
            BeginToListen();
        }

        await _keyspace.Subscriptions.RegisterAsync().ConfigureAwait(false);
        return true;
    }

    // Returns null if the bytes are malformed, or the names do not fit into the memory.
    private MessagePosition? Decode(ReadOnlySpan<byte> encoded)
    {
        var reader = new ByteReader(encoded);
        var position = new MessagePosition(new(reader.VarUInt()), reader.VarUInt(), reader.VarUInt());
        while (reader.Remaining > 0 && !reader.Failed)
        {
            int kind = reader.ReadCount(_subscriptions.Length - 1);
            string name = Encoding.Latin1.GetString(reader.Bytes());
            if (!_keyspace.Memory.TryRegister(_keyspace.Name, CostOf(1, name.Length))) { return null; }
            _subscriptions[kind].Add(name);
            _toListen.Add(((ChannelKind)kind, name));
        }

        return reader.Failed ? null : position;
    }

    // The name is a string here, and bytes in the log. It has entries in the session, the channels and the registry.
    private static long CostOf(int names, long bytes) => (320L * names) + (3 * bytes);

    private void ReleaseMemory(string name) => _keyspace.Memory.TryRegister(_keyspace.Name, -CostOf(1, name.Length));

    private void Remove(ChannelKind kind, string name)
    {
        Channels.Remove(kind, name, session);
        ReleaseMemory(name);
    }

    private void HoldUntilRegistered()
    {
        if (_keyspace.Members.AreOneRedis && !session.IsSentinel) { Hold(); }
    }

    private void Hold()
    {
        session.Output.Hold();
        IsRegistering = true;
    }

    private void BeginToListen()
    {
        foreach ((ChannelKind kind, string name) in _toListen.Distinct())
        {
            if (!_subscriptions[(int)kind].Contains(name)) { continue; }
            Channels.Add(kind, name, session);
            if (!session.Access.MayHear(kind, name)) { session.Cut(); } // The rights have changed since it asked.
        }

        _toListen.Clear();
    }

    private void Confirm(ChannelKind kind, bool isSubscribed, byte[]? name, ReplyWriter reply)
    {
        IsConfirming = true;
        reply.Push(3);
        reply.Bulk((kind, isSubscribed) switch
        {
            (ChannelKind.Exact, true) => "subscribe"u8,
            (ChannelKind.Exact, false) => "unsubscribe"u8,
            (ChannelKind.Pattern, true) => "psubscribe"u8,
            (ChannelKind.Pattern, false) => "punsubscribe"u8,
            (_, true) => "ssubscribe"u8,
            _ => "sunsubscribe"u8,
        });
        if (name is null) { reply.Null(); }
        else { reply.Bulk(name); }
        reply.Integer(kind == ChannelKind.Sharded ? _subscriptions[2].Count : _subscriptions[0].Count + _subscriptions[1].Count);
    }

    private void Confirm(ChannelKind kind, bool isSubscribed, ReadOnlySpan<byte> name, ReplyWriter reply) => Confirm(kind, isSubscribed, name.ToArray(), reply);
}
