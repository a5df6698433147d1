using System.Text;
using Quorate.Doors.Limits;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Delays the commands of a limited keyspace. Redis has no error that its clients would retry.</summary>
internal static class LimitedCommands
{
    // The size of replies is known only afterwards, so a long batch of reads could run up any debt.
    private const int MaxBatchedReads = 16;
    private const int BytesPerBatchedRead = 1024 * 1024; // A batch has one read for each such part of the byte limit.

    /// <summary>Gives a command to its session when its turn has come. Earlier replies are sent first.</summary>
    /// <param name="session">The client.</param>
    /// <param name="words">The command.</param>
    /// <param name="mayWait">False if the command is in a large buffer, which must not be held for long.</param>
    /// <param name="stops">Cancelled when the server stops, or the client is disconnected.</param>
    public static async ValueTask TakeAsync(
        RedisSession session, Arguments words, bool mayWait, CancellationToken stops)
    {
        KeyspaceThrottle throttle = session.Keyspace.Throttle;
        if (!mayWait) { throttle.Count(requests: 1, session.RequestBytes); }
        else if (!IsHealthCheck(words))
        {
            bool isLong = throttle.Limits.BytesPerSecond is > 0 and var rate && !session.Batch.IsWriting
                && session.Batch.Count >= Math.Clamp(rate / BytesPerBatchedRead, 1, MaxBatchedReads);
            if (isLong && !await TryFinishAsync(session, words).ConfigureAwait(false)) { return; }
            ThrottleTurn turn = throttle.Admit(session.RequestBytes);
            if (turn.MustWait)
            {
                if (!await TryFinishAsync(session, words).ConfigureAwait(false)) { return; }

                // A worker that dies during the delay must not take a job that arrives meanwhile.
                session.Blocking.AwaitsData = await PopCheck.MustWaitAsync(session, words).ConfigureAwait(false);
                await throttle.WaitAsync(turn, stops).ConfigureAwait(false);
            }
        }

        await session.TakeAsync(words).ConfigureAwait(false);
        session.Blocking.AwaitsData = false; // The session may have refused the pop.
    }

    // Clients close a connection whose PING is late.
    private static bool IsHealthCheck(Arguments words) =>
        words.Count == 1 && Ascii.EqualsIgnoreCase(words[0], "PING"u8);

    // Returns false if the connection ends, or continues with this command on another member.
    private static async ValueTask<bool> TryFinishAsync(RedisSession session, Arguments words)
    {
        await session.FinishAsync().ConfigureAwait(false);
        if (session.Handover.HasEnded(words)) { return false; }
        session.Output.Begin();
        return true;
    }
}
