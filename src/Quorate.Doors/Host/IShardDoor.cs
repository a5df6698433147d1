using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Doors.Host;

/// <summary>What a door says to a <see cref="ShardRequest"/>.</summary>
/// <param name="Outcome">As of a command.</param>
/// <param name="Reply">If that is done.</param>
internal readonly record struct ShardAnswer(RequestOutcome Outcome, ReadOnlyMemory<byte> Reply)
{
    /// <summary>Writes what follows. Called once. Default: null, nothing does.</summary>
    public Func<PipeWriter, Task>? Rest { get; init; }
}

/// <summary>A door that is asked by the same door of members which do not hold all groups of a keyspace, and serve its clients all the same.</summary>
internal interface IShardDoor : IFrontDoor
{
    /// <summary>Answers what another member asks about a shard that this node shows.</summary>
    ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop);

    /// <summary>False for a question about the member itself, which it answers without a serving replica too.</summary>
    bool NeedsReplica(ShardId shard, ReadOnlySpan<byte> question) => true;
}
