using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Queues the messages and invalidations for this member's clients, and sends them. Any thread.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class MessageDelivery(RedisKeyspace keyspace)
{
    private const int MaxQueuedMessageBytes = 1024 * 1024; // A larger message is sent at once, which saves a copy.

    private readonly ConcurrentQueue<Message> _messages = new();
    private readonly Lock _delivery = new();

    // The shards, other than the first, from which a current subscriber may have had a message. That happens only
    // during an upgrade. The value is true if another member sent the message.
    private readonly ConcurrentDictionary<ShardId, bool> _origins = new();
    private Action? _deliverAside;
    private int _isScheduled;

    /// <summary>Delivers what was published so far. Sessions call it first, so that no reply overtakes it.</summary>
    public void Deliver()
    {
        if (_messages.IsEmpty && !keyspace.Tracking.HasChanges) { return; }
        lock (_delivery)
        {
            keyspace.Tracking.Tell();
            for (int burst = 0; _messages.TryPeek(out Message message); burst--)
            {
                if (burst == 0) { burst = _messages.Count; }
                if (message.Missed is null)
                {
                    keyspace.Channels.Write(message.Channel, message.Text, message.IsSharded);
                }

                if (burst == 1 || message.Missed is not null) { keyspace.Channels.Flush(); }
                message.Missed?.ForEach(static client => client.Cut());
                _messages.TryDequeue(out _); // Only now: who finds the queue empty may be sure that all is sent.
            }
        }
    }

    /// <summary>Tells the tracking clients that a key has changed.</summary>
    public void Invalidate(ReadOnlySpan<byte> key, ulong origin)
    {
        if (!keyspace.Tracking.HasAny) { return; }
        keyspace.Tracking.Note(key, origin);
        Schedule();
    }

    /// <summary>Tells the tracking clients to drop their caches.</summary>
    public void InvalidateAll()
    {
        if (!keyspace.Tracking.HasAny) { return; }
        keyspace.Tracking.NoteAll();
        Schedule();
    }

    /// <inheritdoc cref="IChangeListener.Missed"/>
    public void Missed(ShardId shard)
    {
        if (shard == keyspace.Attached) { keyspace.History.Clear(); }

        // The entries after a snapshot may be from before an upgrade, and publish their messages again.
        if (shard == keyspace.Attached || !keyspace.Messages.IsOn || !_origins.IsEmpty) { DisconnectSubscribers(); }
        keyspace.Feeds.BreakMessages(static _ => true);
    }

    /// <summary>Disconnects the current subscribers before they get any later message.</summary>
    public void DisconnectSubscribers()
    {
        _origins.Clear();
        if (!keyspace.Channels.HasAny) { return; }
        _messages.Enqueue(new([], [], IsSharded: false, keyspace.Channels.Find(static (_, _, _) => true)));
        Schedule();
    }

    /// <summary>Takes a message that a shard has published.</summary>
    public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded, ShardId shard)
    {
        if (!keyspace.HasSubscribers) { return; }
        lock (keyspace.History.Gate)
        {
            if (shard == keyspace.Attached) { keyspace.History.Add(channel, message, isSharded); }
            Publish(channel, message, isSharded, shard);
        }
    }

    /// <summary>Takes a message that another member's replica has published.</summary>
    public void Received(ShardId shard, byte[] channel, byte[] text, bool isSharded)
    {
        lock (keyspace.History.Gate)
        {
            NoteOrigin(shard, isRemote: true);
            Enqueue(channel, text, isSharded);
        }
    }

    // Two replicas are at different entries, so a change from one to the other may repeat or skip messages.
    private void NoteOrigin(ShardId shard, bool isRemote)
    {
        if (shard == keyspace.Attached) { return; }
        if (_origins.TryGetValue(shard, out bool wasRemote) && wasRemote != isRemote) { DisconnectSubscribers(); }
        _origins[shard] = isRemote;
    }

    private void Enqueue(byte[] channel, byte[] text, bool isSharded)
    {
        _messages.Enqueue(new Message(channel, text, isSharded));
        Schedule();
    }

    private void Publish(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded, ShardId shard)
    {
        if (message.Length <= MaxQueuedMessageBytes)
        {
            Post(shard, channel.ToArray(), message.ToArray(), isSharded);
            return;
        }

        if (!keyspace.Feeds.ReceivesMessagesOf(shard))
        {
            NoteOrigin(shard, isRemote: false);
            Deliver(); // Earlier messages come first.
            keyspace.Channels.Deliver(channel, message, isSharded);
        }

        keyspace.Feeds.Publish(shard, channel, message, isSharded);
    }

    private void Post(ShardId shard, byte[] channel, byte[] text, bool isSharded)
    {
        if (keyspace.Channels.HasAny && !keyspace.Feeds.ReceivesMessagesOf(shard))
        {
            NoteOrigin(shard, isRemote: false);
            Enqueue(channel, text, isSharded);
        }

        keyspace.Feeds.Publish(shard, channel, text, isSharded);
    }

    private void Schedule()
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0)
        {
            keyspace.Scheduler.Begin(_deliverAside ??= DeliverAside);
        }
    }

    private void DeliverAside()
    {
        Interlocked.Exchange(ref _isScheduled, 0); // Before it looks: what comes from now on has a turn of its own.
        Deliver();
    }

    // An item with Missed is a gap, at which those clients are disconnected.
    private readonly record struct Message(
        byte[] Channel, byte[] Text, bool IsSharded, List<RedisSession>? Missed = null);
}
