using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>
/// The receives that wait on this member, in one line for each queue. Only the first of a line watches its queue, so a
/// message costs the same with a thousand waiting clients as with one. Thread-safe.
/// </summary>
internal sealed class LongPolls(QueueKeyspace keyspace)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, Line> _lines = [];

    /// <summary>Counts the messages that a receive could take, up to a limit.</summary>
    public static int Available(IStoreReader view, long queue, int most) =>
        QueueQueries.Counts(view, queue) is { Ready: > 0 } counts
            ? QueueQueries.Ready(view, counts).Take(most).Count()
            : 0;

    /// <summary>Waits until the queue has a message or is deleted, or the users change, and then takes.</summary>
    /// <returns>No messages if the time has passed, or if another client was faster.</returns>
    public async ValueTask<List<Entry>> WaitAsync(
        long queue, int most, TimeSpan time, Func<ValueTask<List<Entry>>> take, CancellationToken stop)
    {
        using var ends = new CancellationTokenSource(time + TimeSpan.FromMilliseconds(1), keyspace.Scheduler);
        using CancellationTokenRegistration stopping = stop.Register(ends.Cancel);
        long users = RevisionOfUsers();
        (Line line, LinkedListNode<Signal> place) = Join(queue);
        int claim = 0;
        try
        {
            using (ends.Token.Register(place.Value.Tell)) { await place.Value.Task.ConfigureAwait(false); }
            if (ends.IsCancellationRequested
                || !await keyspace.WaitUntilAsync(HasNews, time, ends.Token).ConfigureAwait(false)
                || stop.IsCancellationRequested)
            {
                return [];
            }

            // The next one need not wait for this command if there are messages enough for both.
            int claimed = Interlocked.Add(ref line.Claimed, claim = most);
            using (IReadView? view = keyspace.ReadNow())
            {
                if (view is not null && Available(view, queue, claimed + 1) > claimed) { Leave(queue, line, place); }
            }

            return await take().ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Add(ref line.Claimed, -claim);
            Leave(queue, line, place);
        }

        bool HasNews(IReadView view) => QueueQueries.Counts(view, queue) is null || Available(view, queue, 1) > 0
            || AuthQueries.State(view).Revision > users;
    }

    private long RevisionOfUsers()
    {
        using IReadView? view = keyspace.ReadNow();
        return view is null ? long.MaxValue : AuthQueries.State(view).Revision;
    }

    private (Line, LinkedListNode<Signal>) Join(long queue)
    {
        lock (_gate)
        {
            if (!_lines.TryGetValue(queue, out Line? line)) { _lines[queue] = line = new(); }
            LinkedListNode<Signal> place = line.Waiting.AddLast(new Signal(keyspace.Scheduler));
            if (place.Previous is null) { place.Value.Tell(); }
            return (line, place);
        }
    }

    private void Leave(long queue, Line line, LinkedListNode<Signal> place)
    {
        lock (_gate)
        {
            if (place.List is null) { return; }
            line.Waiting.Remove(place);
            if (line.Waiting.First is { } next) { next.Value.Tell(); }
            else { _lines.Remove(queue); }
        }
    }

    private sealed class Line
    {
        /// <summary>How many messages the commands in flight may take.</summary>
        public int Claimed;

        public LinkedList<Signal> Waiting { get; } = [];
    }
}
