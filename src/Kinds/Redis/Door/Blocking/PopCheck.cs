using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Finds out whether a blocking pop has to wait, without running it.</summary>
internal static class PopCheck
{
    /// <summary>
    /// True if a linearizable view has nothing for the pop. False for any other command, and if no single shard of this
    /// member can tell.
    /// </summary>
    public static async ValueTask<bool> MustWaitAsync(RedisSession session, Arguments words)
    {
        RedisKeyspace keyspace = session.Keyspace;
        if (session.Transaction.IsOpen || session.User is null
            || CommandTable.Resolve(words) is not { IsPoll: true } spec || !spec.Takes(words.Count)
            || WaitTime.Of(spec, words) is null
            || !KeyRouting.TryFindShard(keyspace, words, out KeyspaceGroup group, out Keyspace? sharded, out _)
            || keyspace.IsRemote(group.Shard))
        {
            return false;
        }

        ReadResult read =
            await keyspace.ShardClient.OpenAsync(group.Shard, ReadLevel.Linearizable).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return false; }
        (var pop, var reply) = (new CommandBatch(), new ByteWriter());
        pop.Add(words);
        try
        {
            var reader = new StructureReader(
                view, read.Clock, keyspace.UnixMilliseconds, seed: 0, session.Access.Caller, isNew: false,
                sharded is null ? GroupKind.Only : GroupKind.Other,
                sharded is null ? null : KeyRouting.LastSlotOf(keyspace, group));
            reader.IsLinearizable = true;
            reader.Run(pop, [spec], session.Database, new(reply), keyspace.Budgets.UnsentBytes, out bool isDone);
            return isDone && WaitTime.FoundNothing(reply.Written);
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, group.Shard);
            return false;
        }
    }
}
