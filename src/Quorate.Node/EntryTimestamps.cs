using System.Diagnostics;

namespace Quorate.Node;

/// <summary>
/// The times at which an entry of a shard's log reached each stage on one node, as values of
/// <see cref="Stopwatch.GetTimestamp"/>. A value is 0 if the entry has not reached that stage, or if the node no longer
/// keeps the entry's timestamps.
/// </summary>
/// <param name="Appended">When the node appended the entry.</param>
/// <param name="Synced">When the entry became durable on the node's disk.</param>
/// <param name="Committed">When the node learned that the entry was committed.</param>
/// <param name="Applied">When the node applied the entry.</param>
public readonly record struct EntryTimestamps(long Appended, long Synced, long Committed, long Applied);
