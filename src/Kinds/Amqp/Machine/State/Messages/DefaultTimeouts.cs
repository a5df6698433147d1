namespace Quorate.Amqp.Machine;

/// <summary>
/// Applies the default consumer timeout of quorum queues. Such deliveries time out in their order, so a connection
/// needs only one timer, and a delivery costs no row.
/// </summary>
internal static class DefaultTimeouts
{
    public const long Milliseconds = 30 * 60 * 1000;

    /// <summary>Returns the deadline of a new delivery to a connection.</summary>
    public static long Start(QueueState state, long connection)
    {
        long deadline = state.Clock + Milliseconds;
        if (!state.Lines.Contains(TimerLines.SideOf(connection)))
        {
            state.AddTimer(deadline, TimerKind.DefaultTimeout, connection);
        }

        return deadline;
    }

    public static void Check(QueueState state, long id)
    {
        if (state.Sessions.Connection(id) is not { } connection) { return; }
        long next = long.MaxValue;
        foreach (ChannelState channel in connection.Channels.Values.OrderBy(static one => one.Number))
        {
            state.Budget--;
            long deadline = QueueQueries.Deliveries(state.Store, id, channel.Number, 0)
                .Where(static taken => taken.HasDefaultTimeout).Select(static taken => taken.Deadline)
                .FirstOrDefault(long.MaxValue);
            if (deadline > state.Head.Due) { next = Math.Min(next, deadline); }
            else { state.Dispatcher.TimeOut(channel, Milliseconds); }
        }

        if (next < long.MaxValue) { state.AddTimer(next, TimerKind.DefaultTimeout, id); }
    }
}
