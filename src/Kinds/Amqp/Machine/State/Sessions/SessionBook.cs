using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>Keeps leases, connections, channels and consumers. Each ends with the one before it.</summary>
internal sealed class SessionBook
{
    // These mark the state of the users, so that reaching a feature level checks the existing consumers once.
    private const long ServerNamesChecked = 1L << 48;
    private const long HostsChecked = 1L << 49;

    private readonly QueueState _state;
    private readonly List<Lease> _leases;
    private readonly Dictionary<long, Connection> _connections = [];

    public SessionBook(QueueState state, IStoreReader store)
    {
        _state = state;
        _leases = [.. Rows.Scan(store, Rows.Key(RowKind.Lease), Machine.Lease.Read)];
        foreach (Connection connection in QueueQueries.Connections(store)) { Link(connection); }
        foreach (ChannelState channel in Rows.Scan(store, Rows.Key(RowKind.Channel), ChannelState.Read))
        {
            _connections[channel.Connection].Channels.Add(channel.Number, channel);
        }

        foreach (Consumer consumer in QueueQueries.Consumers(store).OrderBy(static one => one.Id)) { Link(consumer); }
        foreach (LiveQueue queue in state.Topology.Queues) { Connection(queue.Definition.Owner)?.Queues.Add(queue.Id); }
    }

    public long? NextDeadline => _leases.Count == 0 ? null : _leases.Min(static lease => lease.Deadline);

    public Lease? Lease(long id) => _leases.Find(lease => lease.Id == id);

    public Connection? Connection(long id) => _connections.GetValueOrDefault(id);

    public ChannelState? Channel(long connection, long number) =>
        Connection(connection)?.Channels.GetValueOrDefault(number);

    /// <summary>Adds a connection for the command's caller. A lease of an earlier run of the member ends.</summary>
    public Connection Open(ulong member, ulong token, string description, int leaseLength)
    {
        _leases.FindAll(one => one.Member == member && one.Token != token).ForEach(End);
        Lease lease = LeaseOf(member, token);
        Renew(lease, leaseLength);
        var connection = new Connection
        {
            Id = _state.NextId(),
            Lease = lease.Id,
            VirtualHost = _state.Host.Name,
            Caller = _state.Caller,
            Description = description,
            Opened = _state.Has(FeatureLevel.QueueStatistics) ? _state.Now : 0,
        };
        Link(_state.Change(connection));
        return connection;
    }

    /// <summary>Gives a connection to a member. Its earlier lease stays, whose connections may be moving too.</summary>
    public bool TryMove(Connection connection, long fromLease, ulong member, ulong token, int leaseLength)
    {
        Lease former = Lease(connection.Lease)!;
        if (former.Id != fromLease && (former.Member, former.Token) != (member, token)) { return false; }
        Lease lease = LeaseOf(member, token);
        Renew(lease, leaseLength);
        _state.Change(connection).Lease = lease.Id;
        lease.Connections++;
        Leave(former);
        foreach (ChannelState channel in connection.Channels.Values.OrderBy(static one => one.Number))
        {
            _state.Change(channel).MoveTo(lease.Id, _state.Store);
            foreach (Consumer consumer in channel.Consumers.Values) { consumer.Lease = lease; }
            _state.Dispatcher.Wake(channel);
        }

        if (former.IsSuspended != lease.IsSuspended) { ReplaceSuspendedConsumers(); }
        return true;
    }

    public void Renew(Lease lease, int length) => _state.Change(lease).Deadline = _state.Clock + length;

    /// <summary>Stops the deliveries to other members. No renewal that is already under way can resume them.</summary>
    public void SuspendAllBut(List<ulong> reachable)
    {
        foreach (Lease lease in _leases.FindAll(one => !reachable.Contains(one.Member)))
        {
            _state.Change(lease).Suspension = _state.NextId();
        }

        ReplaceSuspendedConsumers();
    }

    /// <summary>Suspends the leases from before a restore or a recovery, ahead of any other work.</summary>
    public void SuspendRestored()
    {
        if (_leases.Count > 0 && _state.Has(FeatureLevel.SuspendedLeases) && _state.IsEpochUnused)
        {
            SuspendAllBut([]);
        }
    }

    public void Resume(Lease lease)
    {
        _state.Change(lease).Suspension = 0;
        ReplaceSuspendedConsumers();
        foreach (Connection connection in Sorted(one => one.Lease == lease.Id))
        {
            foreach (ChannelState channel in connection.Channels.Values.OrderBy(static one => one.Number))
            {
                _state.Dispatcher.Wake(channel);
            }
        }
    }

    public void ExtendLeases(long milliseconds)
    {
        foreach (Lease lease in _leases) { _state.Change(lease).Deadline += milliseconds; }
    }

    public void EndDueLeases(long due)
    {
        foreach (Lease lease in _leases.FindAll(one => one.Deadline <= due)) { End(lease); }
    }

    /// <summary>Ends the connections, consumers and bindings that have lost their rights.</summary>
    /// <param name="users">The state of the users. Nothing happens unless it has changed.</param>
    /// <param name="mayPublish">True for a client's command or a timer, which can route messages.</param>
    public void FollowUsers(KvAuthState users, bool mayPublish)
    {
        long rules = (_state.ChecksServerNames ? ServerNamesChecked : 0)
            + (_state.Has(FeatureLevel.VirtualHostGrants) ? HostsChecked : 0);
        long access = users.IsEnabled ? users.Revision + 1 + rules : 0;

        // A shard that a restore is filling has no connections, and its rows must stay as they are.
        bool isInUse = _connections.Count > 0 || (mayPublish && _state.ChecksServerNames);
        if (!isInUse || _state.Head.Access == access) { return; }
        _state.Change(_state.Head).Access = access;
        Evict(connection => !_state.RightsOf(connection.Caller).MayEnter(connection.VirtualHost));
        foreach (Connection connection in Sorted(static _ => true))
        {
            QueueRights rights = _state.RightsOf(connection.Caller);
            foreach (Consumer consumer in ConsumersOf(connection.Channels.Values))
            {
                if (consumer.IsRemoved || Guards.MayRead(_state, rights, consumer.Source.Definition)) { continue; }
                Dismiss(consumer);
            }
        }

        ServerNamedQueues.RemoveForbiddenBindings(_state);
    }

    /// <summary>Ends connections whose doors have not asked for it.</summary>
    public void Evict(Func<Connection, bool> which)
    {
        foreach (Connection connection in Sorted(which))
        {
            _state.Change(Lease(connection.Lease)!).Evictions++;
            Close(connection);
        }
    }

    /// <summary>Ends a connection. The messages that it still holds may have been sent, and return as such.</summary>
    public void Close(Connection connection)
    {
        _connections.Remove(connection.Id);
        connection.Remove(_state.Store);
        _state.Lines.ClearSide(connection.Id);
        foreach (Consumer consumer in ConsumersOf(connection.Channels.Values)) { Cancel(consumer); }
        foreach (ChannelState channel in connection.Channels.Values.OrderBy(static one => one.Number))
        {
            channel.Remove(_state.Store);
        }

        foreach (long id in connection.Queues)
        {
            // An auto-delete queue has already ended with its consumer.
            if (_state.Topology.Queue(id) is { } queue) { _state.Topology.Delete(queue); }
        }

        if (connection.Channels.Count > 0)
        {
            _state.Sweeps.Return(Rows.Key(RowKind.Taken, connection.Id), sentThrough: long.MaxValue);
        }

        Leave(Lease(connection.Lease)!);
    }

    /// <summary>Returns the channel of the operation, and creates it if it is new.</summary>
    public ChannelState CurrentChannel()
    {
        Connection connection = _state.Connection!;
        return connection.Channels.GetValueOrDefault(_state.Channel) ?? (connection.Channels[_state.Channel] =
            _state.Change(
                new ChannelState { Connection = connection.Id, Number = _state.Channel, Lease = connection.Lease }));
    }

    public void Close(ChannelState channel, long sentThrough)
    {
        _state.Dispatcher.NoteSent(channel, sentThrough);
        _connections[channel.Connection].Channels.Remove(channel.Number);
        foreach (Consumer consumer in ConsumersOf([channel])) { Cancel(consumer); }
        channel.Remove(_state.Store);
        _state.Sweeps.Return(Rows.Key(RowKind.Taken, channel.Connection, channel.Number), channel.SentThrough);
    }

    public void Add(Consumer consumer)
    {
        Link(_state.Change(consumer));
        _state.Change(consumer.Source.Counts).Consumers++;
        if (consumer.Source.Settings.LosesBursts) { _state.Dispatcher.Widen(consumer.Owner); }
        if (consumer.Source.Settings.HasSingleConsumer)
        {
            consumer.Source.Consumers.FindAll(static one => one.Lease.IsSuspended).ForEach(StandBack);
        }

        _state.Dispatcher.Mark(consumer.Source);
    }

    /// <summary>Ends a consumer. Its channel keeps its messages.</summary>
    public void Cancel(Consumer consumer)
    {
        if (!consumer.Owner.Consumers.Remove(consumer.Number)) { return; }
        LiveQueue queue = consumer.Source;
        queue.Consumers.RemoveAt(queue.Consumers.LastIndexOf(consumer));
        queue.Candidates.Remove(consumer);
        consumer.Remove(_state.Store);
        _state.Topology.Weight -= Consumer.Weight;
        _state.Change(queue.Counts).Consumers--;
        bool survives =
            (consumer.Lease.IsLost || _state.IsInterrupted) && queue.Definition.Traits.HasFlag(Traits.Durable);
        if (queue.Consumers.Count > 0) { _state.Dispatcher.Mark(queue); }
        else if (queue.Definition.Traits.HasFlag(Traits.AutoDelete) && !survives
            && !_state.DeadLetters.ArePaused(queue))
        {
            _state.Topology.Delete(queue);
        }
        else { _state.Topology.Use(queue); }
    }

    /// <summary>Ends a consumer whose client has not asked for it, and tells the door.</summary>
    public void Dismiss(Consumer consumer)
    {
        _state.Change(consumer.Owner).Dismissals++;
        consumer.Owner.News = _state.NextId();
        Cancel(consumer);
    }

    /// <summary>Keeps a single active consumer active when the suspended ones that it has passed resume.</summary>
    public void KeepActive(Consumer active)
    {
        List<Consumer> line = active.Source.Consumers;
        if (line[0] == active) { return; }
        line[..line.IndexOf(active)].FindAll(static one => one.Lease.IsSuspended).ForEach(StandBack);
    }

    private static List<Consumer> ConsumersOf(IEnumerable<ChannelState> channels) =>
        [.. channels.SelectMany(static channel => channel.Consumers.Values).OrderBy(static one => one.Id)];

    private List<Connection> Sorted(Func<Connection, bool> which) =>
        [.. _connections.Values.OrderBy(static one => one.Id).Where(which)];

    private void ReplaceSuspendedConsumers()
    {
        List<Connection> lost = Sorted(one => Lease(one.Lease)!.IsSuspended);
        foreach (Consumer consumer in ConsumersOf(lost.SelectMany(static one => one.Channels.Values)))
        {
            if (consumer.Source.Settings.HasSingleConsumer) { StandBack(consumer); }
        }
    }

    // A successor must not pass the messages that the active consumer holds, so it then waits for the lease to end.
    private void StandBack(Consumer consumer)
    {
        List<Consumer> line = consumer.Source.Consumers;
        if (consumer.HoldsMessages || line.TrueForAll(static one => one.Lease.IsSuspended)) { return; }
        line.Remove(consumer);
        line.Add(consumer);
        _state.Change(consumer).Id = _state.NextId();
        _state.Dispatcher.Mark(consumer.Source);
    }

    private Lease LeaseOf(ulong member, ulong token)
    {
        if (_leases.Find(one => one.Member == member && one.Token == token) is not { } lease)
        {
            _leases.Add(lease = new() { Id = _state.NextId(), Member = member, Token = token });
        }

        return lease;
    }

    private void Leave(Lease lease)
    {
        if (--lease.Connections > 0) { return; }
        _leases.Remove(lease);
        lease.Remove(_state.Store);
    }

    private void End(Lease lease)
    {
        lease.IsLost = _state.Has(FeatureLevel.Interruptions);
        Evict(connection => connection.Lease == lease.Id);
    }

    private void Link(Connection connection)
    {
        _connections.Add(connection.Id, connection);
        (Lease(connection.Lease) ?? throw Rows.Malformed()).Connections++;
    }

    private void Link(Consumer consumer)
    {
        consumer.Owner = Channel(consumer.Connection, consumer.Channel) ?? throw Rows.Malformed();
        consumer.Source = _state.Topology.Queue(consumer.Queue) ?? throw Rows.Malformed();
        consumer.Lease = Lease(consumer.Owner.Lease) ?? throw Rows.Malformed();
        consumer.Owner.Consumers.Add(consumer.Number, consumer);
        consumer.Source.Consumers.Add(consumer);
        consumer.Source.Candidates.Add(consumer);
        _state.Topology.Weight += Consumer.Weight;
    }
}
