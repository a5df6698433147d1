using static Quorate.Conformance.Tests.Amqp.Differential.Request;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>The random operations on one queue. Each client has one channel for it.</summary>
internal sealed class WalkedQueue(Comparison both, Choices choose, string name, int channel)
{
    public const int Clients = 3;

    private const int Reader = Clients; // The client that reads the dead letters.

    private readonly string _dead = $"{name}.dead";
    private Table _arguments = [];
    private (bool IsDurable, bool IsExclusive, bool IsAutoDelete) _flags;
    private int _declarer;
    private int _consumers;

    public string Name => name;

    public bool RejectsPublishes => _arguments.GetValueOrDefault("x-overflow") is not (null or "drop-head");

    private bool IsQuorum => _arguments.GetValueOrDefault("x-queue-type") is "quorum";

    private bool HasSingleConsumer => _arguments.GetValueOrDefault("x-single-active-consumer") is true;

    // True if a returned message can become a dead letter, which would race with the end of the queue or the server.
    private bool MayDie => _arguments.Keys.Any(
        static key => key is "x-delivery-limit" or "x-max-length" or "x-max-length-bytes" or "x-message-ttl");

    public void Begin()
    {
        both.Run(
            Reader, channel, Declare(_dead, []), DeclareExchange(_dead, "fanout"), Bind(_dead, _dead),
            Consume(_dead, "dead", isAutoAck: true));
        Create();
    }

    public void Step()
    {
        if (!both.Exists(name))
        {
            Create();
            return;
        }

        int client = _flags.IsExclusive && !choose.OneIn(5) ? _declarer : choose.Below(Clients);
        OpenChannel state = both.Channel(client, channel);
        switch (choose.Below(100))
        {
            case < 2:
                both.Run(client, 1, Purge(name));
                break;
            case < 6:
                // A quorum queue reports no messages if it takes more than 250 ms to count them.
                both.Run(
                    client, 1, IsQuorum ? Delete(name, noWait: true) : Delete(name, choose.OneIn(3), choose.OneIn(3)));
                break;
            case < 10:
                DeclareAgain(client);
                break;
            case < 17:
                BeforeReturn(client);
                both.Run(client, channel, choose.Of(CloseChannel, Ack(9999, false), new(Method.Recover, Bits(true))));
                break;
            case < 80 when state.Held.Count > 0:
                Settle(client, state.Held);
                break;
            case > 50 when state.Consumer is { } tag:
                both.Run(client, channel, Cancel(tag));
                break;
            case < 55 when state is { Consumer: null, Held: [] }:
                Subscribe(client);
                break;
            case >= 55 when state is { Consumer: null, Held: [] }:
                both.Run(client, channel, Get(name, isAutoAck: choose.OneIn(3)));
                break;
        }
    }

    /// <summary>Acknowledges the client's messages if the end of its channel would not be comparable.</summary>
    public void BeforeReturn(int client)
    {
        OpenChannel state = both.Channel(client, channel);
        bool mayBeReordered = IsQuorum && state.MayHoldRedelivered && state.Held.Count + both.Ready(name) > 1;
        if (mayBeReordered || MayDropOnReturn(state.Held.Count) || (_flags.IsExclusive && MayDie)) { Leave(client); }
    }

    public void BeforeRestart(bool isKill)
    {
        // Connections end in any order, so only one client keeps its messages.
        int stays = choose.Below(Clients);
        foreach (int client in Enumerable.Range(0, Clients).Where(client => client != stays)) { Leave(client); }
        if (MayDie || both.Channel(stays, channel).IsAutoAck || (_flags.IsAutoDelete && !isKill)) { Leave(stays); }
        BeforeReturn(stays);

        // Returned messages can exceed the limit. RabbitMQ's restart drops the excess, even with reject-publish.
        if (RejectsPublishes && MayDie) { both.Run(_declarer, 1, Purge(name)); }
        if (!_flags.IsDurable && !_flags.IsExclusive) { both.Run(0, 1, Delete(name)); }
        both.Run(Reader, channel, CloseChannel);
    }

    public void AfterRestart(bool isKill)
    {
        // A confirm shows that a quorum queue has replayed its log. A killed classic queue can forget acknowledgements.
        if (IsQuorum) { both.Send(0, 1, Confirm, Publish("", name, choose.Plain())); }
        else if (isKill) { both.Send(0, 1, Purge(name, noWait: true)); }
    }

    /// <summary>Drops the dead letters that RabbitMQ may repeat after a kill, and empties a classic queue.</summary>
    public void ReadRecovered(bool isKill)
    {
        if (isKill) { both.Run(Reader, channel, Purge(_dead, noWait: true)); }
        both.Run(Reader, channel, Consume(_dead, "dead", isAutoAck: true));
        if (IsQuorum) { return; }
        both.Run(0, channel, Consume(name, AcceptedDifferences.Recovered, isAutoAck: true));
        Leave(0);
    }

    /// <summary>Compares the remaining messages.</summary>
    public void Finish()
    {
        for (int client = 0; client < Clients; client++) { Leave(client); }
        both.Run(_declarer, channel, Consume(name, "rest", isAutoAck: true));
    }

    private void Create()
    {
        for (int client = 0; client < Clients; client++) { Leave(client); }
        _arguments = choose.QueueArguments(isQuorum: choose.OneIn(2), _dead);
        _flags = IsQuorum ? (true, false, false) : (!choose.OneIn(5), choose.OneIn(8), choose.OneIn(6));
        (_declarer, both.Queues[name]) = (choose.Below(Clients), IsQuorum);
        both.Run(_declarer, 1, Declare(name, _arguments, _flags.IsDurable, _flags.IsExclusive, _flags.IsAutoDelete));
    }

    // At most one thing differs, so the order of the checks does not matter.
    private void DeclareAgain(int client)
    {
        Table arguments = [];
        foreach ((string key, object? value) in _arguments) { arguments[key] = value is short small ? +small : value; }
        int change = choose.Below(IsQuorum ? 3 : 6);
        string[] optional = [.. arguments.Keys.Except(["x-queue-type", "x-dead-letter-exchange"])];
        if (change == 1 && optional.Length > 0) { arguments.Remove(choose.Of(optional)); }
        if (change == 2) { arguments[choose.Of("x-max-length", "x-expires", "x-message-ttl", "custom")] = 77; }
        both.Run(client, 1, Declare(
            name, arguments, _flags.IsDurable ^ (change == 3), _flags.IsExclusive ^ (change == 4),
            _flags.IsAutoDelete ^ (change == 5)));
    }

    private void Subscribe(int client)
    {
        // Different priorities leave the server no choice among the consumers that have room.
        // Single active consumers are all alike, so that the oldest is next.
        Table arguments = HasSingleConsumer ? [] : new() { ["x-priority"] = client - 1 };
        (bool isExclusive, bool isAutoAck) = (!IsQuorum && choose.OneIn(10), choose.OneIn(8));
        int prefetch = IsQuorum && HasSingleConsumer ? 2 : choose.Of(0, 1, 1, 2, 3);
        isAutoAck &= !IsQuorum || prefetch == 0; // Otherwise RabbitMQ's own acknowledgements would race.
        both.Run(client, channel, Qos(prefetch), Consume(name, $"c{++_consumers}", isAutoAck, isExclusive, arguments));
    }

    private void Settle(int client, List<ulong> held)
    {
        (ulong tag, bool isMultiple) = choose.OneIn(6) ? (0, true) : (choose.Of(held), choose.OneIn(2));
        bool requeues = !choose.OneIn(3) && !MayDropOnReturn(held.Count);

        // RabbitMQ sorts the dead letters of one request by their priority.
        if (!requeues && _arguments.ContainsKey("x-max-priority")) { (tag, isMultiple) = (choose.Of(held), false); }
        Request settlement = choose.Below(4) switch
        {
            0 => Ack(tag, isMultiple),
            1 when tag != 0 => new(Method.Reject, tag, Bits(requeues)),
            _ => Nack(requeues, tag, isMultiple),
        };

        // A request in the same write must find the settlement complete.
        Request[] next = choose.OneIn(4) ? [Confirm, Publish("", name, choose.Plain())] : [];
        both.Run(client, channel, [settlement, .. next]);
    }

    // A classic queue of RabbitMQ applies its length limit to returned messages before it serves its consumers.
    private bool MayDropOnReturn(int held) => held > 0 && !IsQuorum && !RejectsPublishes
        && Enumerable.Range(0, Clients).Any(client => both.Channel(client, channel).Consumer is not null)
        && (_arguments.ContainsKey("x-max-length-bytes")
            || (_arguments.GetValueOrDefault("x-max-length") is int max && held + (both.Ready(name) ?? max) > max));

    private void Leave(int client)
    {
        OpenChannel state = both.Channel(client, channel);
        if (state.Consumer is { } tag) { both.Run(client, channel, Cancel(tag)); }
        if (state.Held.Count > 0) { both.Run(client, channel, Ack()); }
        both.Send(client, channel, CloseChannel);
    }
}
