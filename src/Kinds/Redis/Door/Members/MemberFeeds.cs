using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Carries to other members what their clients listen to and their own replicas do not show: commands for MONITOR,
/// redirected invalidations, changed keys, and during an upgrade the messages of shards that they do not hold. A member
/// repeats its request every second, learns of gaps from the answer, and then disconnects the clients concerned.
/// </summary>
internal sealed class MemberFeeds(RedisKeyspace keyspace)
{
    private const int LeaseSeconds = 10;

    private readonly ConcurrentDictionary<NodeId, MemberOutbox> _outboxes = new();
    private ImmutableDictionary<NodeId, long> _monitors = []; // With the second at which each request expires.
    private ImmutableDictionary<NodeId, (long Expiry, HashSet<ShardId> Shards)> _subscribers = [];
    private ImmutableHashSet<NodeId> _unaware = []; // Members that have missed messages and do not know it yet.
    private long _seconds;

    // What this member has asked for.
    private readonly Lock _gate = new();
    private HashSet<NodeId> _reachable = []; // The members that answered the last request for messages.
    private volatile Dictionary<ShardId, NodeId> _sources = []; // It is replaced, and never changed.

    // Members that may still send a shard's messages, until they answer a new request or their lease expires.
    private ImmutableDictionary<NodeId, long> _formerSources = [];
    private Task? _subscribing;
    private int _monitored; // How many members answered the last request for commands.
    private Task _monitoring = Task.CompletedTask;

    private enum Item : byte
    {
        Command = 1, // line bytes
        Message = 2, // shard varuint | sharded u8 | channel bytes | text bytes
        Invalidation = 3, // client id varint | keys + 1 varuint, 0 for all keys | keys, bytes each
        Change = 4, // change bytes
    }

    /// <summary>True if another member has a client in MONITOR.</summary>
    public bool HasMonitors => !_monitors.IsEmpty;

    /// <summary>True if another member has asked for messages.</summary>
    public bool HasSubscribers => !_subscribers.IsEmpty;

    /// <summary>True if another member sends a shard's messages, although a leaving replica may apply them.</summary>
    public bool ReceivesMessagesOf(ShardId shard) =>
        _sources.GetValueOrDefault(shard) != NodeId.None && !keyspace.Messages.IsOn && keyspace.IsRemote(shard);

    /// <summary>Starts or continues to send this member's commands to another one.</summary>
    /// <returns>True if it has got every command since its last request.</returns>
    public bool AddMonitor(NodeId member)
    {
        bool continues = false;
        ImmutableInterlocked.Update(ref _monitors, all =>
        {
            continues = all.ContainsKey(member);
            return all.SetItem(member, _seconds + LeaseSeconds);
        });
        return continues;
    }

    /// <summary>Asks all members for their commands, and disconnects the monitors that may have missed some.</summary>
    public async Task RequestCommandsAsync(RedisSession session, Arguments words)
    {
        if (!session.AnswersForCluster) { return; }
        RedisSession[] monitors = [.. keyspace.Monitors.ClusterWide];
        List<ReadOnlyMemory<byte>> answers = await keyspace.Members.GatherAsync(session, words).ConfigureAwait(false);
        bool hasGap = Interlocked.Exchange(ref _monitored, answers.Count) != answers.Count
            || answers.Exists(static answer => answer.Span is [0]);
        if (hasGap) { Array.ForEach(monitors, static monitor => monitor.Cut()); }
    }

    /// <summary>Takes a <see cref="QueryCode.Subscribe"/>. It refuses one after the member has had a gap.</summary>
    public bool TryAddSubscriber(ReadOnlySpan<byte> request)
    {
        var reader = new ByteReader(request);
        var member = new NodeId(reader.U64());
        if (ImmutableInterlocked.Update(ref _unaware, all => all.Remove(member))) { return false; }
        var shards = new HashSet<ShardId>();
        while (reader.Remaining > 0) { shards.Add(new(reader.VarUInt())); }
        ImmutableInterlocked.Update(
            ref _subscribers,
            all => shards.Count == 0 ? all.Remove(member) : all.SetItem(member, (_seconds + LeaseSeconds, shards)));
        return true;
    }

    /// <summary>Stops sending messages to the members that have missed some.</summary>
    public void BreakMessages(Func<NodeId, bool> hasMissed)
    {
        NodeId[] members = [.. _subscribers.Keys.Where(hasMissed)];
        ImmutableInterlocked.Update(ref _unaware, all => all.Union(members));
        ImmutableInterlocked.Update(ref _subscribers, all => all.RemoveRange(members));
    }

    /// <summary>Sends a change to the <see cref="RemoteChanges"/> of another member.</summary>
    public void SendChange(NodeId member, ReadOnlySpan<byte> change)
    {
        ByteWriter item = Begin(Item.Change);
        item.Bytes(change);
        Send(member, item);
    }

    /// <summary>Sends a line of MONITOR to the members that have asked for commands.</summary>
    public void Monitor(ReadOnlySpan<byte> line)
    {
        if (!HasMonitors) { return; }
        ByteWriter item = Begin(Item.Command);
        item.Bytes(line);
        foreach (NodeId member in _monitors.Keys) { Send(member, item); }
    }

    /// <summary>Sends a message to the members that have asked for those of its shard.</summary>
    public void Publish(ShardId shard, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> text, bool isSharded)
    {
        if (!HasSubscribers) { return; }
        ByteWriter? item = null;
        foreach ((NodeId member, (_, HashSet<ShardId> shards)) in _subscribers)
        {
            if (!shards.Contains(shard)) { continue; }
            if (item is null)
            {
                item = Begin(Item.Message);
                item.VarUInt(shard.Value);
                item.Bool(isSharded);
                item.Bytes(channel);
                item.Bytes(text);
            }

            Send(member, item);
        }
    }

    /// <summary>Sends an invalidation to a client of another member. Null stands for all keys.</summary>
    public void Invalidate(NodeId member, long clientId, List<string>? keys)
    {
        ByteWriter item = Begin(Item.Invalidation);
        item.VarInt(clientId);
        item.VarUInt((ulong)(keys?.Count + 1 ?? 0));
        foreach (string key in keys ?? []) { item.Bytes(Encoding.Latin1.GetBytes(key)); }
        Send(member, item);
    }

    /// <summary>Delivers the items of another member. Returns the ids of the clients that are gone.</summary>
    public ReadOnlyMemory<byte> Receive(ReadOnlySpan<byte> items)
    {
        var gone = new ByteWriter();
        var reader = new ByteReader(items);
        while (reader.Remaining > 0)
        {
            var kind = (Item)reader.U8();
            if (kind == Item.Command)
            {
                var line = new PushMessage(reader.Bytes().ToArray());
                foreach (RedisSession monitor in keyspace.Monitors.ClusterWide) { monitor.Output.Push(line); }
            }
            else if (kind == Item.Message)
            {
                (var shard, bool isSharded) = (new ShardId(reader.VarUInt()), reader.Bool());
                (byte[] channel, byte[] text) = (reader.Bytes().ToArray(), reader.Bytes().ToArray());
                if (!keyspace.IsRemote(shard)) { continue; }

                // A message does not name its sender, so one of a former source cannot be told from its copy.
                if (_formerSources.Any(MayStillSend)) { keyspace.Delivery.DisconnectSubscribers(); }
                else { keyspace.Delivery.Received(shard, channel, text, isSharded); }
            }
            else if (kind == Item.Invalidation)
            {
                long clientId = reader.VarInt();
                int count = reader.ReadCount(int.MaxValue) - 1;
                List<string>? keys = count < 0 ? null : [];
                for (; count > 0 && !reader.Failed; count--) { keys!.Add(Encoding.Latin1.GetString(reader.Bytes())); }
                if (keyspace.Tracking.Find(clientId) is { } client) { client.Tracking.TakeRedirected(keys); }
                else { gone.VarInt(clientId); }
            }
            else if (kind == Item.Change) { keyspace.RemoteChanges.Receive(reader.Bytes()); }
            else { break; }
        }

        return gone.WrittenMemory;
    }

    /// <summary>Completes once the messages of the shards that this member does not hold are sent to it.</summary>
    public Task SubscribeAsync()
    {
        lock (_gate)
        {
            if (!keyspace.Channels.HasAny) { return Task.CompletedTask; }

            // Each caller gets its own task, because a second awaiter of one task would leave the simulator's thread.
            return Task.WhenAll(_subscribing ??= RequestMessagesAsync(), Task.CompletedTask);
        }
    }

    /// <summary>Repeats this member's requests and expires those of others. To be called once a second.</summary>
    public void Renew()
    {
        long now = Interlocked.Increment(ref _seconds);
        ImmutableInterlocked.Update(
            ref _monitors, all => all.RemoveRange(all.Keys.Where(member => all[member] < now)));
        BreakMessages(member => _subscribers.GetValueOrDefault(member).Expiry < now);
        if ((_monitoring.Exception ?? _subscribing?.Exception) is { } failure)
        {
            keyspace.Node.Supervisor.Report("redis-feeds", failure.GetBaseException(), keyspace.Name);
            if (_monitoring.IsFaulted) { _monitoring = Task.CompletedTask; }
        }

        if (_monitoring.IsCompleted && keyspace.Monitors.ClusterWide.FirstOrDefault() is { } monitor)
        {
            var words = new Arguments();
            words.Set("monitor"u8.ToArray());
            _monitoring = RequestCommandsAsync(monitor, words);
        }

        lock (_gate)
        {
            if (_subscribing is { IsCompleted: false }) { return; }
            _subscribing = keyspace.Channels.HasAny ? RequestMessagesAsync() : null;
        }
    }

    private static ByteWriter Begin(Item kind)
    {
        var item = new ByteWriter();
        item.U8((byte)kind);
        return item;
    }

    // Each shard has one source, so that no message arrives twice. The first round finds the candidates.
    private async Task RequestMessagesAsync()
    {
        if (!keyspace.Members.AreOneRedis || keyspace.Messages.IsOn) { return; }
        ShardId[] away = [.. keyspace.Shards.Where(keyspace.IsRemote)];
        Dictionary<ShardId, NodeId>? before = _subscribing is null ? null : _sources;
        if (away.Length == 0) { _sources = []; }
        for (int round = 0; round < 3 && away.Length > 0; round++)
        {
            HashSet<NodeId> reachable = _reachable;
            Dictionary<ShardId, NodeId> old = _sources;
            _sources = away.ToDictionary(static shard => shard, SourceOf);
            _formerSources = _formerSources.SetItems(old.Except(_sources)
                .Where(static source => source.Value != NodeId.None)
                .Select(source => KeyValuePair.Create(source.Value, _seconds + LeaseSeconds + 1)));
            ILookup<NodeId, ShardId> shards = away.ToLookup(shard => _sources[shard]);

            // A new source may lag, and repeat messages long before the last member has answered or timed out.
            bool hasChanged = before is not null && _sources.Except(before).Any();
            if (hasChanged) { keyspace.Delivery.DisconnectSubscribers(); }
            var answers = await keyspace.Members.AskAllAsync(member =>
            {
                var request = new ByteWriter();
                request.U64(keyspace.Node.Node.Value);
                foreach (ShardId shard in shards[member]) { request.VarUInt(shard.Value); }
                return new(keyspace, QueryCode.Subscribe, request.WrittenMemory);
            }).ConfigureAwait(false);
            _reachable = [.. answers.Select(static answer => answer.Member)];
            _formerSources = _formerSources.RemoveRange(_reachable);
            if (hasChanged) { keyspace.Delivery.DisconnectSubscribers(); } // The old source has sent until now.
            if (_reachable.SetEquals(reachable)) { return; }
        }
    }

    private bool MayStillSend(KeyValuePair<NodeId, long> former) =>
        _seconds <= former.Value && keyspace.Members.IsConnectedTo(former.Key);

    // A source is kept for as long as possible, since a change may lose or repeat messages.
    private NodeId SourceOf(ShardId shard) => keyspace.Node.NodesHosting(shard).Where(_reachable.Contains)
        .OrderBy(member => member != _sources.GetValueOrDefault(shard)).FirstOrDefault();

    private void Send(NodeId member, ByteWriter item) =>
        _outboxes.GetOrAdd(member, static (to, feeds) => feeds.NewOutbox(to), this).Add(item.WrittenMemory);

    private MemberOutbox NewOutbox(NodeId member) => new(keyspace, member, reply => TakeReply(member, reply));

    // A client whose invalidation may be lost would keep a stale value, so it is disconnected and drops its cache.
    private void TakeReply(NodeId member, ReadOnlyMemory<byte>? reply)
    {
        if (reply is { IsEmpty: true }) { return; }
        if (reply is null)
        {
            ImmutableInterlocked.TryRemove(ref _monitors, member, out _);
            BreakMessages(other => other == member);
            keyspace.ChangeSenders.Break(member);
        }

        var gone = new HashSet<long>();
        for (var reader = new ByteReader(reply.GetValueOrDefault().Span); reader.Remaining > 0;)
        {
            gone.Add(reader.VarInt());
        }

        foreach (RedisSession session in keyspace.Sessions.Values)
        {
            if (session.Tracking.Mode is not { IsBroken: false } mode || mode.RedirectMember != member) { continue; }
            if (reply is null) { session.Cut(); }
            else if (gone.Contains(mode.RedirectTo)) { session.Tracking.BreakRedirect(); }
        }
    }
}
