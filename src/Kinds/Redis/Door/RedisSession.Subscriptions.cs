using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/* What the client listens to. */
internal sealed partial class RedisSession
{
    private readonly HashSet<string>[] _subscriptions = [new(StringComparer.Ordinal), new(StringComparer.Ordinal), new(StringComparer.Ordinal)];

    private readonly List<(ChannelKind Kind, string Name)> _toListen = []; // Once the client has its confirmation: no message comes before it.

    private bool _isConfirming; // That is no reply, so a client that wants none gets it all the same.

    // The output is held until the cluster counts the change. Subscription commands of one pipeline share that wait.
    private bool _isRegistering;

    /// <summary>True if it listens to anything.</summary>
    public bool IsSubscribed => _subscriptions[0].Count + _subscriptions[1].Count + _subscriptions[2].Count > 0;

    /// <summary>Begins to listen, and confirms each name.</summary>
    public void Subscribe(ChannelKind kind, Arguments words, ReplyWriter reply)
    {
        HoldUntilRegistered();
        for (int i = 1; i < words.Count; i++)
        {
            string name = Encoding.Latin1.GetString(words[i]);
            if (_subscriptions[(int)kind].Add(name)) { _toListen.Add((kind, name)); }
            Confirm(kind, isSubscribed: true, words[i], reply);
        }
    }

    /// <summary>Stops listening, to all if no name is given.</summary>
    public void Unsubscribe(ChannelKind kind, Arguments words, ReplyWriter reply)
    {
        if (IsSubscribed) { HoldUntilRegistered(); }
        HashSet<string> mine = _subscriptions[(int)kind];
        string[] names = words.Count > 1 ? [.. Enumerable.Range(1, words.Count - 1).Select(i => Encoding.Latin1.GetString(words[i]))] : [.. mine];
        foreach (string name in names)
        {
            if (mine.Remove(name)) { Keyspace.Channels.Remove(kind, name, this); }
            Confirm(kind, isSubscribed: false, Encoding.Latin1.GetBytes(name), reply);
        }

        if (names.Length == 0) { Confirm(kind, isSubscribed: false, null, reply); }
    }

    /// <summary>Stops listening to anything, without a word.</summary>
    public void UnsubscribeAll()
    {
        if (IsSubscribed) { HoldUntilRegistered(); }
        for (int kind = 0; kind < _subscriptions.Length; kind++)
        {
            foreach (string name in _subscriptions[kind]) { Keyspace.Channels.Remove((ChannelKind)kind, name, this); }
            _subscriptions[kind].Clear();
        }
    }

    private static bool ChangesSubscriptions(CommandSpec spec) =>
        spec.Name.EndsWith("subscribe", StringComparison.Ordinal);

    private void HoldUntilRegistered()
    {
        if (!Keyspace.Members.AreOneRedis) { return; }
        Output.Hold();
        _isRegistering = true;
    }

    // A subscription is confirmed only once it is counted. A client that has none left does not wait for a leader.
    private async ValueTask RegisterAsync()
    {
        _isRegistering = false;
        while (!await Keyspace.Subscriptions.RegisterAsync().ConfigureAwait(false) && IsSubscribed)
        {
            await Task.Delay(SubscriptionRegistry.RetryDelay, Keyspace.Scheduler, Gone).ConfigureAwait(false);
        }

        Output.Release();
    }

    private async ValueTask RegisterAndTakeAsync(Arguments words)
    {
        await RegisterAsync().ConfigureAwait(false);
        await TakeAsync(words).ConfigureAwait(false);
    }

    private void BeginToListen()
    {
        foreach ((ChannelKind kind, string name) in _toListen.Distinct())
        {
            if (!_subscriptions[(int)kind].Contains(name)) { continue; }
            Keyspace.Channels.Add(kind, name, this);
            if (!MayHear(kind, name)) { Cut(); } // His rights have changed since he asked.
        }

        _toListen.Clear();
    }

    private void Confirm(ChannelKind kind, bool isSubscribed, byte[]? name, ReplyWriter reply)
    {
        _isConfirming = true;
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
