using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>The state of a <see cref="MoveTask"/>. The numbers are stored.</summary>
public enum MoveStatus : byte
{
    /// <summary>Timers are moving its messages.</summary>
    Running = 0,

    /// <summary>It has moved all messages that were ready.</summary>
    Completed = 1,

    /// <summary>A client has cancelled it.</summary>
    Cancelled = 2,

    /// <summary>It has met a message whose target is unknown, full or forbidden. That message has stayed.</summary>
    Failed = 3,
}

/// <summary>A redrive that continues without its client.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Target">The queue that gets the messages; empty for the one in which each has died.</param>
/// <param name="Rate">The maximum number of messages per second; 0 for no limit.</param>
/// <param name="Started">Its Unix time, in milliseconds.</param>
/// <param name="Total">How many messages were ready at its start. It moves no more than that.</param>
/// <param name="Caller">The user with whose rights it runs.</param>
/// <param name="Moved">How many messages it has moved.</param>
/// <param name="Status">Its state.</param>
public sealed record MoveTask(
    long Id, string Target, long Rate, long Started, long Total, KvCaller Caller, long Moved, MoveStatus Status);

/// <summary>Keeps and runs the tasks that move dead letters back. One row has the last ten of a queue.</summary>
public static class MoveTasks
{
    /// <summary>Returns the tasks of a queue, the newest first.</summary>
    public static List<MoveTask> Of(IStoreReader view, long queue) =>
        Rows.Find(view, Rows.Key(RowKind.Moves, queue), Read) ?? [];

    /// <summary>Runs the timer of a task.</summary>
    internal static void Continue(QueueState state, long queueId, long id)
    {
        if (state.Topology.Queue(queueId) is not { } queue || Running(state, queue, id) is not { } tasks) { return; }
        if (state.CatchUp.IsBehind(queueId))
        {
            state.AddTimer(state.Clock + 1, TimerKind.Move, queueId, id);
            return;
        }

        QueueRights rights = state.Rights;
        state.Rights = state.RightsOf(tasks[0].Caller);
        Continue(state, queue, tasks);
        state.Rights = rights;
    }

    internal static List<MoveTask> Read(ref ByteReader from)
    {
        var tasks = new List<MoveTask>();
        while (from.Remaining > 0)
        {
            tasks.Add(new(
                from.VarInt(), from.Text(), from.VarInt(), from.VarInt(), from.VarInt(),
                Connection.ReadCaller(ref from), from.VarInt(), (MoveStatus)from.U8()));
        }

        return tasks;
    }

    internal static List<MoveTask>? Running(QueueState state, LiveQueue queue, long id) =>
        Of(state.Store, queue.Id) is [{ Status: MoveStatus.Running } task, ..] tasks && task.Id == id ? tasks : null;

    /// <summary>Does one step of the first task, and stores the tasks.</summary>
    internal static void Continue(QueueState state, LiveQueue queue, List<MoveTask> tasks)
    {
        MoveTask task = tasks[0];
        LiveQueue? target = queue.Host.Queues.GetValueOrDefault(task.Target);
        bool isAllowed = Guards.MayRead(state, state.Rights, queue.Definition)
            && (target is not null || task.Target.Length == 0);
        (long moved, MoveStatus status) = (task.Moved, isAllowed ? MoveStatus.Running : MoveStatus.Failed);

        // Each step moves at least one.
        int floor = state.Has(FeatureLevel.QueueBudgets) ? Math.Min(0, state.Budget - 1) : 0;
        while (status == MoveStatus.Running)
        {
            if (moved >= task.Total || state.Fronts.First(queue) is not { } first) { status = MoveStatus.Completed; }
            else if (state.Budget <= floor || (task.Rate > 0 && moved - task.Moved >= task.Rate)) { break; }
            else
            {
                Arrival arrival = state.DeadLetters.SendBack(queue, first, target);
                if (arrival == Arrival.Later) { break; }
                if (arrival == Arrival.Done) { moved++; }
                else { status = MoveStatus.Failed; }
            }
        }

        tasks[0] = task with { Moved = moved, Status = status };
        Save(state, queue, tasks);
        if (status == MoveStatus.Running)
        {
            state.AddTimer(state.Clock + (task.Rate > 0 ? 1000 : 1), TimerKind.Move, queue.Id, task.Id);
        }
    }

    internal static void Save(QueueState state, LiveQueue queue, List<MoveTask> tasks)
    {
        ByteWriter to = state.Scratch;
        foreach (MoveTask task in tasks)
        {
            to.VarInt(task.Id);
            to.Text(task.Target);
            to.Numbers(task.Rate, task.Started, task.Total);
            Connection.Write(to, task.Caller);
            to.VarInt(task.Moved);
            to.U8((byte)task.Status);
        }

        state.Store.Put(Rows.Key(RowKind.Moves, queue.Id), to.Written);
    }
}
