using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Guesses from this member's replica whether polls will find anything, without a message to another member. A wrong
/// guess costs one read or one write, and changes no reply. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class PollProbe(RedisKeyspace keyspace)
{
    private readonly SpareReaders _readers = new();

    /// <summary>True if a linearizable view is likely to answer all commands. False without a replica.</summary>
    public bool FindsNothing(ShardId shard, CommandBatch batch, ReadOnlySpan<CommandSpec> specs, int database)
    {
        ValueTask<ReadResult> local = keyspace.Node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
        if (!local.IsCompletedSuccessfully || local.Result is not { View: { } view } read) { return false; }
        try
        {
            long now = keyspace.UnixMilliseconds;
            StructureReader? reader = _readers.Take();
            if (reader is null) { reader = new(view, read.Clock, now, seed: 0); }
            else { reader.Reopen(view, read.Clock, now, seed: 0); }
            bool findsWork = reader.FindsWork(batch, specs, database);
            _readers.Return(reader);
            return !findsWork;
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, shard);
            return false;
        }
        finally
        {
            view.Recycle();
        }
    }
}
