using Quorate.Doors.Common;
using Quorate.Doors.Limits;

namespace Quorate.Rpc.Transactions;

/// <summary>Delays a transaction for the limits of its keyspaces. It is one request to each of them.</summary>
internal static class LimitedTransactions
{
    /// <summary>Waits until all keyspaces admit a transaction, or returns its error.</summary>
    /// <param name="throttles">Those of its keyspaces.</param>
    /// <param name="bodyBytes">The size of its body.</param>
    /// <param name="connection">The keyspaces for which its connection counts, if it has one.</param>
    /// <param name="memory">Its share of the budget, which it returns while it waits.</param>
    /// <param name="stop">Ends the wait.</param>
    public static async ValueTask<TransactionError?> WaitAsync(
        KeyspaceThrottle[] throttles, int bodyBytes, ConnectionKeyspaces? connection, MemoryShare? memory,
        CancellationToken stop)
    {
        long held = memory?.Bytes ?? 0;
        foreach (KeyspaceThrottle throttle in throttles)
        {
            if (connection?.TryJoin(throttle) == false) { return OverLimit(throttle, "connections"); }
            if (throttle.Admit(bytes: 0) is not { MustWait: true } turn) { continue; }
            memory?.Shrink(0);
            if (!await throttle.TryHoldAsync(turn, Math.Max(held, bodyBytes), KeyspaceThrottle.MaxDelay, stop)
                .ConfigureAwait(false))
            {
                return OverLimit(throttle, "requests or bytes per second");
            }
        }

        if (memory is not null) { await memory.GrowAsync(held, stop).ConfigureAwait(false); }
        return null;
    }

    private static TransactionError OverLimit(KeyspaceThrottle throttle, string limit) =>
        TransactionError.Unavailable($"The keyspace '{throttle.Name}' has reached its limit of {limit}.");
}
