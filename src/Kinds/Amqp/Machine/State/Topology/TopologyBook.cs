using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Keeps virtual hosts, exchanges, queues and bindings. Its callers check each change first.</summary>
internal sealed class TopologyBook
{
    public const int HostWeight = 8000;

    private readonly QueueState _state;
    private readonly Dictionary<string, VirtualHost> _hosts = new(StringComparer.Ordinal);
    private readonly Dictionary<long, Destination> _byId = [];
    private bool _showsTrace = true; // Stored bindings may name it.

    public TopologyBook(QueueState state, IStoreReader store)
    {
        _state = state;
        foreach (string name in QueueQueries.VirtualHosts(store))
        {
            LinkHost(name);
            _hosts[name].Policies = StandingPolicy.Of(store, name);
            Weight += _hosts[name].Policies.Sum(static one => one.Weight);
        }

        foreach (ExchangeDefinition one in Rows.Scan(store, Rows.Key(RowKind.Exchange), ExchangeDefinition.Read))
        {
            Link(one);
        }

        foreach (QueueDefinition one in Rows.Scan(store, Rows.Key(RowKind.Queue), QueueDefinition.Read))
        {
            Link(one, QueueQueries.Counts(store, one.Id) ?? throw Rows.Malformed());
        }

        foreach (BindingDefinition one in Rows.Scan(store, Rows.Key(RowKind.Binding), BindingDefinition.Read))
        {
            Link(one);
        }
    }

    /// <summary>The estimated memory of the topology and the consumers. It depends only on the rows.</summary>
    public long Weight { get; set; }

    public IEnumerable<LiveQueue> Queues => _byId.Values.OfType<LiveQueue>();

    public IEnumerable<Exchange> Exchanges => _hosts.Values.SelectMany(static host => host.Exchanges.Values);

    public VirtualHost? Host(string name) => _hosts.GetValueOrDefault(name);

    public Destination? Find(long id) => _byId.GetValueOrDefault(id);

    public LiveQueue? Queue(long id) => Find(id) as LiveQueue;

    /// <summary>Sets whether the current step knows the exchange <c>amq.rabbitmq.trace</c>.</summary>
    public void ShowTrace(bool shows)
    {
        if (shows == _showsTrace) { return; }
        _showsTrace = shows;
        foreach (VirtualHost host in _hosts.Values) { LinkTrace(host); }
    }

    public void AddHost(string name)
    {
        LinkHost(name);
        Save(Rows.Named(RowKind.VirtualHost, name), to => to.Text(name));
        _state.ForgetRights();
    }

    /// <summary>Deletes a virtual host with all that it has. The default one remains, empty.</summary>
    public void DeleteHost(VirtualHost host)
    {
        _state.Sessions.Evict(connection => connection.VirtualHost == host.Name);
        foreach (LiveQueue queue in host.Queues.Values.OrderBy(static one => one.Id).ToList()) { Delete(queue); }
        foreach (Exchange exchange in host.Exchanges.Values.OrderBy(static one => one.Id).ToList())
        {
            if (exchange.Id == 0) { RemoveBindings(exchange.Bindings.Values); }
            else if (Find(exchange.Id) is not null) { Delete(exchange); }
        }

        RemoveBindings(host.Trace.Bindings.Values);
        foreach (StandingPolicy policy in host.Policies) { Delete(policy); }
        if (host.Name == QueueQueries.DefaultHost) { return; }
        _hosts.Remove(host.Name);
        Weight -= HostWeight;
        _state.Store.Delete(Rows.Named(RowKind.VirtualHost, host.Name));
        _state.ForgetRights();
    }

    public void Add(StandingPolicy policy)
    {
        VirtualHost host = _hosts[policy.VirtualHost];
        host.Policies = StandingPolicy.Ordered(host.Policies.Append(policy));
        Weight += policy.Weight;
        Save(policy.Key, policy.Write);
    }

    public void Delete(StandingPolicy policy)
    {
        VirtualHost host = _hosts[policy.VirtualHost];
        host.Policies = Array.FindAll(host.Policies, one => one.Name != policy.Name);
        Weight -= policy.Weight;
        _state.Store.Delete(policy.Key);
    }

    public void Add(ExchangeDefinition definition)
    {
        Link(definition);
        Save(definition.Key, definition.Write);
    }

    public void Redefine(Exchange exchange, ExchangeDefinition definition)
    {
        Weight += definition.Weight - exchange.Definition.Weight;
        exchange.Redefine(definition);
        Save(definition.Key, definition.Write);
    }

    public void Delete(Exchange exchange)
    {
        Unlink(exchange);
        RemoveBindings(exchange.Bindings.Values.Union(exchange.Incoming));
    }

    public LiveQueue Add(QueueDefinition definition)
    {
        var counts = new QueueCounts { Id = definition.Id, Shelf = definition.Id };
        LiveQueue queue = Link(definition, _state.Change(counts));
        Save(definition.Key, definition.Write);
        if (definition.Owner != 0) { _state.Sessions.Connection(definition.Owner)!.Queues.Add(definition.Id); }
        Use(queue);
        return queue;
    }

    public void Redefine(LiveQueue queue, QueueDefinition definition)
    {
        Weight += definition.Weight - queue.Definition.Weight;
        long? ttl = queue.Settings.MessageTtl;
        queue.Redefine(definition);
        if (queue.Settings.IsSqs && queue.Settings.MessageTtl < ttl)
        {
            _state.AddTimer(_state.Overdue, TimerKind.Retention, queue.Id, 0);
        }

        Save(definition.Key, definition.Write);
        StopExpiryTimer(queue);
        Use(queue);
        if (queue.Settings.LosesBursts) { _state.Dispatcher.Widen(queue); }
        _state.Dispatcher.Mark(queue);
    }

    /// <summary>Deletes a queue. The messages that its consumers hold stay until they are settled.</summary>
    public void Delete(LiveQueue queue)
    {
        if (!_byId.Remove(queue.Id)) { return; }
        queue.Host.Queues.Remove(queue.Definition.Name);
        Weight -= queue.Definition.Weight;
        _state.Sessions.Connection(queue.Definition.Owner)?.Queues.Remove(queue.Id);
        while (queue.Consumers is [.., Consumer last]) { _state.Sessions.Dismiss(last); }
        StopExpiryTimer(queue);
        RemoveBindings(queue.Incoming);
        _state.Backlog.Clear(queue, includesHidden: true);
        _state.Lines.ClearSide(queue.Id);
        queue.Counts.Remove(_state.Store);
        _state.Store.Delete(Rows.Key(RowKind.Moves, queue.Id));
        _state.Store.Delete(queue.Definition.Key);
    }

    /// <summary>Notes a use of the queue, from which <c>x-expires</c> counts.</summary>
    public void Use(LiveQueue queue)
    {
        if (queue.Settings.Expires is not { } expires) { return; }
        _state.Change(queue.Counts).LastUsed = _state.Clock;
        if (queue.Counts.ExpiryTimer == 0) { StartExpiryTimer(queue, _state.Clock + expires); }
    }

    public void ExpireQueue(long id)
    {
        if (Queue(id) is not { Settings.Expires: { } expires } queue) { return; }
        StopExpiryTimer(queue);
        if (queue.Consumers.Count > 0) { return; }
        long pause = _state.DeadLetters.MayWaitLong(queue) ? DeadLetterLine.RetryMilliseconds : 1;
        long end = _state.DeadLetters.ArePending(queue) ? _state.Clock + pause : queue.Counts.LastUsed + expires;
        if (end <= _state.Head.Due) { Delete(queue); }
        else { StartExpiryTimer(queue, end); }
    }

    public void Add(BindingDefinition definition)
    {
        Link(definition);
        Save(definition.Key, definition.Write);
    }

    public void Redefine(Binding binding, string? author)
    {
        binding.Redefine(binding.Definition with { Author = author });
        Save(binding.Definition.Key, binding.Definition.Write);
    }

    /// <summary>Removes bindings, and then the auto-delete exchanges that have lost their last one.</summary>
    public void RemoveBindings(IEnumerable<Binding> bindings)
    {
        var pending = new Queue<Binding>(bindings.OrderBy(static one => one.Definition.Id));
        while (pending.TryDequeue(out Binding? binding))
        {
            Exchange source = binding.Source;
            if (!source.Bindings.Remove(source.KeyOf(binding.Definition))) { continue; }
            source.Index?.Remove(binding);
            binding.Destination.Incoming.Remove(binding);
            Weight -= binding.Definition.Weight;
            _state.Store.Delete(binding.Definition.Key);
            if (source.Bindings.Count == 0 && source.Definition.Traits.HasFlag(Traits.AutoDelete) && Unlink(source))
            {
                foreach (Binding next in source.Incoming.OrderBy(static one => one.Definition.Id))
                {
                    pending.Enqueue(next);
                }
            }
        }
    }

    private void StartExpiryTimer(LiveQueue queue, long time)
    {
        _state.Change(queue.Counts).ExpiryTimer = time;
        _state.AddTimer(time, TimerKind.QueueExpiry, queue.Id);
    }

    private void StopExpiryTimer(LiveQueue queue)
    {
        if (queue.Counts.ExpiryTimer == 0) { return; }
        _state.RemoveTimer(queue.Counts.ExpiryTimer, TimerKind.QueueExpiry, queue.Id);
        _state.Change(queue.Counts).ExpiryTimer = 0;
    }

    private void Save(byte[] key, Action<ByteWriter> write)
    {
        ByteWriter value = _state.Scratch;
        write(value);
        _state.Store.Put(key, value.Written);
    }

    private void LinkHost(string name)
    {
        var host = new VirtualHost(name);
        _hosts.Add(name, host);
        Weight += HostWeight;
        foreach (ExchangeDefinition one in ExchangeDefinition.BuiltIn(name))
        {
            host.Exchanges[one.Name] = new(one, host);
        }

        LinkTrace(host);
    }

    private void LinkTrace(VirtualHost host)
    {
        if (_showsTrace) { host.Exchanges[host.Trace.Definition.Name] = host.Trace; }
        else { host.Exchanges.Remove(host.Trace.Definition.Name); }
    }

    private void Link(ExchangeDefinition definition)
    {
        VirtualHost host = _hosts[definition.VirtualHost];
        _byId.Add(definition.Id, host.Exchanges[definition.Name] = new(definition, host));
        Weight += definition.Weight;
    }

    private bool Unlink(Exchange exchange)
    {
        if (!_byId.Remove(exchange.Id)) { return false; }
        exchange.Host.Exchanges.Remove(exchange.Definition.Name);
        Weight -= exchange.Definition.Weight;
        _state.Store.Delete(exchange.Definition.Key);
        if (exchange.IsDelayed) { _state.Sweeps.Discard(Rows.Key(RowKind.Delayed, exchange.Id)); }
        return true;
    }

    private LiveQueue Link(QueueDefinition definition, QueueCounts counts)
    {
        VirtualHost host = _hosts[definition.VirtualHost];
        var queue = new LiveQueue(definition, counts, host);
        _byId.Add(definition.Id, host.Queues[definition.Name] = queue);
        Weight += definition.Weight;
        return queue;
    }

    private void Link(BindingDefinition definition)
    {
        VirtualHost host = _hosts[definition.VirtualHost];
        Exchange source = host.Exchanges[definition.Source];

        // A subscription outlasts its queue, so it finds the queue by name, and belongs only to its topic.
        Destination destination = source.IsSns ? source
            : definition.IsToExchange ? host.Exchanges[definition.Destination]
            : (Destination)host.Queues[definition.Destination];
        var binding = new Binding(definition, source, destination);
        binding.Source.Bindings.Add(source.KeyOf(definition), binding);
        binding.Source.Index?.Add(binding);
        binding.Destination.Incoming.Add(binding);
        Weight += definition.Weight;
    }
}
