namespace Quorate.Amqp.Machine;

/// <summary>
/// Keeps a queue's dead letters that could not move at once, in the order of their deaths. They wait for budget, or for
/// a target that takes them. A line that has any has one timer.
/// </summary>
internal static class DeadLetterLine
{
    public const int RetryMilliseconds = 1000;

    // So many unroutable dead letters, or their bytes, hold up the later ones. The number is RabbitMQ's.
    private const int MaxSkipped = 32;
    private const int MaxSkippedBytes = 32 * 1024 * 1024;

    public static byte[] PrefixOf(long queue) => Rows.Key(RowKind.Delayed, TimerLines.SideOf(queue));

    /// <summary>True for the key of a row in any line.</summary>
    public static bool Has(ReadOnlySpan<byte> key) => key is [(byte)RowKind.Delayed, >= 0x80, ..];

    public static void Add(QueueState state, LiveQueue queue, in Entry entry, DeathReason reason)
    {
        if (entry.Expiry != 0) { state.RemoveTimer(entry.Expiry, TimerKind.MessageExpiry, entry.Queue, entry.Order); }
        Entry letter = entry with { Order = Entry.OrderOf(0, state.NextId()), Expiry = 0, Fate = reason };
        state.Put(KeyOf(queue, letter.Position), letter);
        if (queue.Counts.Dying == 0)
        {
            state.AddTimer(state.Overdue, TimerKind.DeadLetters, queue.Id, letter.Position);
        }

        Count(state, queue, letter, +1);
    }

    /// <summary>Drops all dead letters of a line, and returns their number.</summary>
    public static long Purge(QueueState state, LiveQueue queue)
    {
        QueueCounts counts = state.Change(queue.Counts);
        long letters = counts.Dying;
        (counts.Delayed, counts.Dying, counts.DyingBytes) = (counts.Delayed - letters, 0, 0);
        state.Lines.ClearSide(queue.Id, TimerKind.DeadLetters);
        state.Sweeps.Clear(queue.Id, PrefixOf(queue.Id), KeyOf(queue, state.NextId()));
        return letters;
    }

    /// <summary>Runs the timer.</summary>
    /// <param name="state">The machine's state.</param>
    /// <param name="id">The queue.</param>
    /// <param name="from">The first position that was not tried.</param>
    /// <param name="stuck">The earlier positions that remain. A scan would read all deleted rows between them.</param>
    public static void Continue(QueueState state, long id, long from, SortedSet<long> stuck)
    {
        if (state.Topology.Queue(id) is not { } queue) { return; }
        int left = state.Budgets.RowsPerRead;
        (int skipped, long skippedBytes, bool hasMoved, Arrival last) = (0, 0, false, Arrival.Done);
        List<Entry> letters =
        [
            .. stuck.Select(position => Entry.Find(state.Store, KeyOf(queue, position)) ?? throw Rows.Malformed()),
            .. Rows.Scan(state.Store, KeyOf(queue, from), KeyOf(queue, long.MaxValue), Entry.Read)
                .Take(left + MaxSkipped),
        ];
        foreach (Entry letter in letters)
        {
            from = Math.Max(from, letter.Position + 1);
            int before = state.Budget--;
            last = state.DeadLetters.TryMove(queue, letter, letter.Fate);
            if (last == Arrival.Done)
            {
                state.Store.Delete(KeyOf(queue, letter.Position));
                Count(state, queue, letter, -1);
                (hasMoved, left) = (true, left - (before - state.Budget));
                stuck.Remove(letter.Position);
                if (left <= 0) { break; }
                continue;
            }

            stuck.Add(letter.Position);
            (skipped, skippedBytes) = (skipped + 1, skippedBytes + letter.Size);
            bool isTargetBusy = last is Arrival.Full or Arrival.Later;
            if (isTargetBusy || skipped == MaxSkipped || skippedBytes >= MaxSkippedBytes) { break; }
        }

        if (queue.Counts.Dying == 0) { return; }
        long time = last == Arrival.Done ? state.Overdue
            : Math.Max(state.Clock, state.Head.Due) + (hasMoved || last == Arrival.Later ? 1 : RetryMilliseconds);
        state.AddTimer(time, TimerKind.DeadLetters, [id, from, .. stuck]);
    }

    private static byte[] KeyOf(LiveQueue queue, long position) =>
        Rows.Key(RowKind.Delayed, TimerLines.SideOf(queue.Id), position);

    private static void Count(QueueState state, LiveQueue queue, in Entry letter, int sign)
    {
        QueueCounts counts = state.Change(queue.Counts);
        counts.Traffic ??= new(); // The row has the following counts only after its traffic.
        counts.Delayed += sign;
        counts.Dying += sign;
        counts.DyingBytes += sign * letter.Size;
    }
}
