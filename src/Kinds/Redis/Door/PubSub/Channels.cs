using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Who listens to which channels on this node. Names are bytes: here each is a character.</summary>
/// <param name="changed">Called, outside the lock, when the number of subscribers of a name has changed.</param>
internal sealed class Channels(Action<ChannelKind, string> changed) : ISubscriptions
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<RedisSession>>[] _listeners = [new(StringComparer.Ordinal), new(StringComparer.Ordinal), new(StringComparer.Ordinal)];
    private readonly List<RespOutput> _unsent = [];
    private volatile int _count;

    /// <summary>True if anybody listens to anything.</summary>
    public bool HasAny => _count > 0;

    /// <inheritdoc/>
    public long CountSubscribers(ChannelKind kind, ReadOnlySpan<byte> name) =>
        CountSubscribers(kind, Encoding.Latin1.GetString(name));

    /// <summary>How many clients of this member subscribe to a name.</summary>
    public int CountSubscribers(ChannelKind kind, string name)
    {
        lock (_gate) { return _listeners[(int)kind].GetValueOrDefault(name)?.Count ?? 0; }
    }

    /// <summary>Adds a listener.</summary>
    public void Add(ChannelKind kind, string name, RedisSession session)
    {
        lock (_gate)
        {
            Dictionary<string, List<RedisSession>> all = _listeners[(int)kind];
            if (!all.TryGetValue(name, out List<RedisSession>? listeners)) { all[name] = listeners = []; }
            listeners.Add(session);
            _count++;
        }

        changed(kind, name);
    }

    /// <summary>Removes a listener.</summary>
    public void Remove(ChannelKind kind, string name, RedisSession session)
    {
        lock (_gate)
        {
            Dictionary<string, List<RedisSession>> all = _listeners[(int)kind];
            if (!all.TryGetValue(name, out List<RedisSession>? listeners) || !listeners.Remove(session)) { return; }
            _count--;
            if (listeners.Count == 0) { all.Remove(name); }
        }

        changed(kind, name);
    }

    /// <summary>Removes all subscriptions of some clients.</summary>
    public void RemoveAll(HashSet<RedisSession> sessions)
    {
        (ChannelKind Kind, string Name, RedisSession Session)[] found;
        lock (_gate)
        {
            found =
            [
                .. _listeners.SelectMany((names, kind) => names.SelectMany(name =>
                    name.Value.Where(sessions.Contains).Select(session => ((ChannelKind)kind, name.Key, session)))),
            ];
        }

        foreach ((ChannelKind kind, string name, RedisSession session) in found) { Remove(kind, name, session); }
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<string> Names(ChannelKind kind)
    {
        lock (_gate) { return [.. _listeners[(int)kind].Keys]; }
    }

    /// <summary>Who listens to something that a condition holds for.</summary>
    public List<RedisSession> Find(Func<RedisSession, ChannelKind, string, bool> condition)
    {
        lock (_gate)
        {
            return [.. _listeners.SelectMany((names, kind) => names.SelectMany(name => name.Value.Where(session => condition(session, (ChannelKind)kind, name.Key)))).Distinct()];
        }
    }

    /// <summary>How many get a message: who listens by a name and by a pattern gets it twice.</summary>
    public int CountReceivers(ReadOnlySpan<byte> channel, bool isSharded)
    {
        string name = Encoding.Latin1.GetString(channel);
        lock (_gate)
        {
            int count = _listeners[(int)(isSharded ? ChannelKind.Sharded : ChannelKind.Exact)].TryGetValue(name, out List<RedisSession>? exact) ? exact.Count : 0;
            if (isSharded) { return count; }
            foreach ((string pattern, List<RedisSession> listeners) in _listeners[(int)ChannelKind.Pattern])
            {
                if (Glob.Matches(Encoding.Latin1.GetBytes(pattern), channel)) { count += listeners.Count; }
            }

            return count;
        }
    }

    /// <summary>Sends a message to all who listen.</summary>
    public void Deliver(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
    {
        Write(channel, message, isSharded);
        Flush();
    }

    /// <summary>Sends the written messages, with one system call for each subscriber.</summary>
    public void Flush()
    {
        lock (_gate)
        {
            foreach (RespOutput output in _unsent) { output.EndBurst(); }
            _unsent.Clear();
        }
    }

    /// <summary>Gives a message to all who listen. It may wait in their outputs until <see cref="Flush"/>.</summary>
    public void Write(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded)
    {
        string name = Encoding.Latin1.GetString(channel);
        lock (_gate)
        {
            if (_listeners[(int)(isSharded ? ChannelKind.Sharded : ChannelKind.Exact)].TryGetValue(name, out List<RedisSession>? exact))
            {
                Send(exact, isSharded ? "smessage"u8 : "message"u8, default, channel, message);
            }

            if (isSharded) { return; }
            foreach ((string pattern, List<RedisSession> listeners) in _listeners[(int)ChannelKind.Pattern])
            {
                byte[] bytes = Encoding.Latin1.GetBytes(pattern);
                if (Glob.Matches(bytes, channel)) { Send(listeners, "pmessage"u8, bytes, channel, message); }
            }
        }
    }

    private void Send(
        List<RedisSession> listeners, ReadOnlySpan<byte> kind, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> channel,
        ReadOnlySpan<byte> message)
    {
        var encoded = new PushMessage?[2]; // For each protocol at most once, however many listen.
        foreach (RedisSession listener in listeners)
        {
            if (!listener.Access.MayReceive(channel, message)) { continue; }
            int protocol = listener.Protocol;
            PushMessage pushed = encoded[protocol - 2] ??= Encode(protocol, kind, pattern, channel, message);
            if (listener.Output.Push(pushed, isInBurst: true)) { _unsent.Add(listener.Output); }
        }
    }

    private static PushMessage Encode(
        int protocol, ReadOnlySpan<byte> kind, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> channel,
        ReadOnlySpan<byte> message)
    {
        var bytes = new ByteWriter(message.Length + channel.Length + pattern.Length + 64);
        var writer = new ReplyWriter(bytes) { Protocol = protocol };
        writer.Push(pattern.IsEmpty ? 3 : 4);
        writer.Bulk(kind);
        if (!pattern.IsEmpty) { writer.Bulk(pattern); }
        writer.Bulk(channel);
        writer.Bulk(message);
        return new PushMessage(bytes.WrittenMemory);
    }
}
