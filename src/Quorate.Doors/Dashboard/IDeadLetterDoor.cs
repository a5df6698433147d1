using Quorate.Core;
using Quorate.Doors.Host;

namespace Quorate.Doors.Dashboard;

/// <summary>The dead letters in one shard.</summary>
/// <param name="Keyspace">The shard's keyspace.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Count">Their number.</param>
/// <param name="Page">The address of the console's page that lists them, after <c>#/</c>.</param>
internal sealed record DeadLetterCount(string Keyspace, ShardId Shard, long Count, string Page);

/// <summary>A door whose keyspaces can hold dead letters.</summary>
internal interface IDeadLetterDoor : IFrontDoor
{
    /// <summary>Counts those of the shards that this member leads. It reads a row for each queue or topic.</summary>
    IEnumerable<DeadLetterCount> CountDeadLetters();
}
