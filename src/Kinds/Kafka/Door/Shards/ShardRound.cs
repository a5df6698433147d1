using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// Commands that tell the other shards what the first one has recorded, and the command that confirms them there. In a
/// cluster with standby members, each is an <see cref="OrderedCommand"/> that names the step before it. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="sharded">Its shards.</param>
/// <param name="read">The applied index of the first shard's view from which the commands are made.</param>
internal sealed class ShardRound(KafkaKeyspace keyspace, Keyspace sharded, LogIndex read)
{
    // It is null in a cluster without standby members.
    private readonly ConcurrentQueue<(ShardId Shard, LogIndex Index)>? _applied =
        keyspace.HasStandbyMembers ? new() : null;

    /// <summary>Proposes a command to a shard with partitions. Returns the reply, or null if there is none.</summary>
    public async Task<ReadOnlyMemory<byte>?> SendAsync(ShardId shard, Action<ByteWriter> write, CancellationToken stop)
    {
        ReadOnlyMemory<byte>? reply = await keyspace.Shards.SendAsync(shard, Write, stop).ConfigureAwait(false);
        if (reply is { } bytes) { _applied?.Enqueue((shard, OrderedCommand.IndexIn(bytes.Span))); }
        return reply;

        void Write(ByteWriter to)
        {
            if (_applied is not null) { OrderedCommand.Begin(to, [(sharded.Shard, read)]); }
            write(to);
        }
    }

    /// <summary>Proposes the command that lets the first shard forget what was sent, and ignores the outcome.</summary>
    public Task ConfirmAsync(Action<ByteWriter> write, CancellationToken stop)
    {
        return keyspace.Shards.TellFirstAsync(sharded, Write, stop);

        void Write(ByteWriter to)
        {
            if (_applied is not null) { OrderedCommand.Begin(to, [.. _applied]); }
            write(to);
        }
    }
}
