using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Starts and cancels the tasks that move dead letters back.</summary>
public static class MoveOperations
{
    private const int MaxKept = 10;

    /// <summary>Starts a task, and returns its id.</summary>
    public static void StartMove(this BatchWriter batch, string queue, string target = "", int rate = 0)
    {
        ByteWriter to = batch.Add(Op.StartMove);
        to.Text(queue);
        to.Text(target);
        to.VarInt(rate);
    }

    /// <summary>Cancels a running task, and returns how many messages it has moved.</summary>
    public static void CancelMove(this BatchWriter batch, string queue, long task)
    {
        ByteWriter to = batch.Add(Op.CancelMove);
        to.Text(queue);
        to.VarInt(task);
    }

    internal static OpResult Start(QueueState state, ref ByteReader from)
    {
        (string name, string targetName, int rate) = (from.CleanName(), from.CleanName(), from.VarInt32());
        if (!from.AtEnd || rate < 0) { return Refusals.Malformed; }
        LiveQueue? target = null;
        OpResult? refusal = Guards.FindQueue(state, name, Need.Read, out LiveQueue queue)
            ?? (targetName.Length == 0 ? null : Guards.FindQueue(state, targetName, Need.Write, out target))
            ?? Guards.CheckMove(state);
        if (refusal is not null) { return refusal.Value; }
        if (target is not null && (target == queue || target.Settings.IsFifo != queue.Settings.IsFifo))
        {
            return SqsFault.InvalidParameterValue.Because("The destination must be another queue of the same type.");
        }

        List<MoveTask> tasks = MoveTasks.Of(state.Store, queue.Id);
        if (tasks is [{ Status: MoveStatus.Running }, ..])
        {
            return SqsFault.UnsupportedOperation.Because(
                "There is already a task running. Only one active task is allowed for a source queue at a time.");
        }

        var task = new MoveTask(
            state.NextId(), targetName, rate, state.Now, queue.Counts.Ready, state.Caller, 0, MoveStatus.Running);
        MoveTasks.Continue(state, queue, [task, .. tasks.Take(MaxKept - 1)]);
        return OpResult.Done(task.Id);
    }

    internal static OpResult Cancel(QueueState state, ref ByteReader from)
    {
        (string name, long id) = (from.CleanName(), from.VarInt());
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (MoveTasks.Running(state, queue, id) is not { } tasks)
        {
            return SqsFault.ResourceNotFoundException.Because("The task does not exist, or is not running.");
        }

        tasks[0] = tasks[0] with { Status = MoveStatus.Cancelled };
        MoveTasks.Save(state, queue, tasks);
        return OpResult.Done(tasks[0].Moved);
    }
}
