using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Runs the commands that a batch has returned. The first one is a large read, or a blocking pop that has to wait, and
/// runs by itself. The others form new batches.
/// </summary>
internal static class ReturnedCommands
{
    /// <summary>Runs the commands and sends their replies. The session's batch is empty before and after.</summary>
    /// <param name="session">The session.</param>
    /// <param name="commands">The returned commands.</param>
    /// <param name="ran">The number of commands that ran before them.</param>
    public static async ValueTask RunAsync(RedisSession session, CommandBatch commands, int ran)
    {
        (PendingBatch batch, ClientPause pause) = (session.Batch, session.Keyspace.Pause);

        // The batches start small and double. Otherwise each large read would put the whole rest into the log again.
        int maxCount = 2 * Math.Max(1, ran);
        var words = new Arguments();
        for (int offset = 0; offset < commands.Length;)
        {
            bool isFirst = offset == 0;
            commands.Read(ref offset, words);
            CommandSpec spec = CommandTable.Resolve(words)!;
            bool isTransaction = PipelinedTransaction.Begins(words);
            bool isFull = batch.Count >= maxCount;
            if (isFull) { maxCount *= 2; }
            if (isFull || pause.IsOn || (isTransaction && !batch.HasRoomForTransaction(bytes: 0)))
            {
                await session.FinishBatchAsync().ConfigureAwait(false);
            }

            if (session.Handover.HasEnded(words)) { continue; }
            if (pause.IsOn)
            {
                bool writes = isTransaction || RedisSession.MayWrite(spec, words, view: null);
                await pause.WaitAsync(writes, session.Gone).ConfigureAwait(false);
            }

            bool isFollowed = offset < commands.Length;
            if (isTransaction) { batch.AddTransaction(ReadQueued(commands, ref offset)); }
            else if (WaitTime.Of(spec, words) is not null)
            {
                await session.Blocking.TakeAsync(spec, words, isFollowed, mayJoin: !isFirst).ConfigureAwait(false);
            }
            else { await session.CollectAsync(spec, words).ConfigureAwait(false); }

            if (isFirst) { await session.FinishBatchAsync().ConfigureAwait(false); }
        }

        await session.FinishBatchAsync().ConfigureAwait(false);
    }

    private static CommandBatch ReadQueued(CommandBatch commands, ref int offset)
    {
        (var queued, var words) = (new CommandBatch(), new Arguments());
        for (commands.Read(ref offset, words); !PipelinedTransaction.Ends(words); commands.Read(ref offset, words))
        {
            queued.Add(words);
        }

        return queued;
    }
}
