using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.DynamoDb.Machine;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Routes one request, and paces its tries while it meets a lock, a split or a missing definition.</summary>
/// <param name="call">The request.</param>
internal sealed class ShardRetry(TableCall call) : IDisposable
{
    private readonly ShardId _first = call.Keyspace.Require().Shard;
    private LockWait? _wait;

    /// <summary>Returns the shard that has a slot now.</summary>
    /// <remarks>A new keyspace may take the name meanwhile, and its tables would have the same ids.</remarks>
    public ShardId ShardOf(int slot) =>
        call.Keyspace.Node.Keyspaces.Find(_first)?.ShardOf(slot) ?? throw DynamoDbException.Of(RequestOutcome.NoShard);

    /// <summary>Pauses and returns true if the request should be sent again after a shard's answer.</summary>
    public ValueTask<bool> PauseAsync(ShardId shard, ReplyStatus status)
    {
        if (!status.IsTransient()) { return new(false); }
        _wait ??= new(call.Keyspace.Node, call.Keyspace.Scheduler);
        return _wait.PauseAsync(status == ReplyStatus.Locked ? shard : null, call.Gone);
    }

    /// <inheritdoc/>
    public void Dispose() => _wait?.Dispose();
}
