using System.Text;
using Quorate.Redis.Machine;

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

    /// <summary>True if a confirmation is about to be sent. A client that wants no replies still gets it.</summary>
    public bool IsConfirming { get; private set; }

    /// <summary>
    /// True while the output is held until the cluster counts a change. Subscription commands of one pipeline share
    /// that wait.
    /// </summary>
    public bool IsRegistering { get; private set; }

    /// <summary>True if the client listens to anything.</summary>
    public bool HasAny => _subscriptions[0].Count + _subscriptions[1].Count + _subscriptions[2].Count > 0;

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

        HoldUntilRegistered();
        for (int i = 1; i < words.Count; i++)
        {
            string name = Encoding.Latin1.GetString(words[i]);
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
        while (!await _keyspace.Subscriptions.RegisterAsync().ConfigureAwait(false) && HasAny)
        {
            await _keyspace.Scheduler.DelayAsync(SubscriptionRegistry.RetryDelay).ConfigureAwait(false);
            session.Gone.ThrowIfCancellationRequested();
        }

        session.Output.Release();
    }

    /// <summary>Notes that the session has passed its replies to the output. New subscriptions begin now.</summary>
    public void NoteSent()
    {
        IsConfirming = false;
        if (_toListen.Count > 0) { BeginToListen(); }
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
        if (!_keyspace.Members.AreOneRedis || session.IsSentinel) { return; }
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
