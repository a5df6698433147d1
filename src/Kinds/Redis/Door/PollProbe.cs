using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// Guesses from this member's replica whether polls will find anything, without a message to another member. A wrong
/// guess costs one read or one write, and changes no reply.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class PollProbe(RedisKeyspace keyspace)
{
    private StructureReader? _reader;

    /// <summary>True if a linearizable view is likely to answer all commands. False without a replica.</summary>
    public bool FindsNothing(ShardId shard, CommandBatch batch, ReadOnlySpan<CommandSpec> specs, int database)
    {
        ValueTask<ReadResult> local = keyspace.Node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
        if (!local.IsCompletedSuccessfully || local.Result is not { View: { } view } read) { return false; }
        try
        {
            long now = keyspace.UnixMilliseconds;
            if (_reader is null) { _reader = new(view, read.Clock, now, seed: 0); }
            else { _reader.Reopen(view, read.Clock, now, seed: 0); }
            return !_reader.FindsWork(batch, specs, database);
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, shard);
            return false;
        }
        finally
        {
            view.GiveBack();
        }
    }
}
