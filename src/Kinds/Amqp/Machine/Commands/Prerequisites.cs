using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Says which background work must be finished before each operation. DESIGN.md has the reasons.</summary>
internal static class Prerequisites
{
    /// <summary>Returns false if the operation has to be sent again later.</summary>
    public static bool TryMeet(QueueState state, Op operation, ByteReader from)
    {
        switch (operation)
        {
            case Op.Publish:
                return state.Publisher.IsCommitting || TryFinishTargets(state, from);
            case Op.CheckPublish:
                from.VarInt();
                return TryFinishTargets(state, from);
            case Op.Send:
                return Queue(state, ref from) is not { Settings.PublishDependsOnBacklog: true } target
                    || TryFinish(state, target);
            case Op.PublishToTopic:
                return FanOut.TryCatchUp(state, from.Text());
            case Op.Consume:
                _ = (from.VarInt(), from.VarInt(), from.Name());
                return TryFinish(state, Queue(state, ref from));
            case Op.CheckQueue or Op.DeclareQueue or Op.CreateQueue or Op.DeleteQueue or Op.Purge or Op.Get
                or Op.Receive or Op.ReceiveBatch or Op.ReceiveMessages or Op.ChangeDeadline or Op.RejectReceived:
                return TryFinish(state, Queue(state, ref from));
            case Op.DeleteReceived:
                return Queue(state, ref from) is not { } source || state.CatchUp.TryFinishForReceipt(source);
            case Op.ChangeQueue:
                return Queue(state, ref from) is not { } changed
                    || (TryFinish(state, changed) && state.CatchUp.TryFinish(TimerLines.SideOf(changed.Id))
                        && TryFinish(state, changed));
            case Op.Redrive or Op.StartMove:
                return TryFinish(state, Queue(state, ref from)) && TryFinish(state, Queue(state, ref from));
            case Op.DeleteExchange or Op.Bind or Op.Unbind:
                if (operation != Op.DeleteExchange) { _ = (from.VarInt(), from.Name()); }
                return TryFinish(state, state.Host.Exchanges.GetValueOrDefault(from.CleanName()));
            case Op.AwaitPolicies:
                return state.CatchUp.TryFinish(PolicyWalk.Line);
            default:
                return true;
        }
    }

    private static LiveQueue? Queue(QueueState state, ref ByteReader from) =>
        state.Host.Queues.GetValueOrDefault(from.CleanName());

    private static bool TryFinish(QueueState state, Destination? subject) =>
        subject is null || state.CatchUp.TryFinish(subject.Id);

    private static bool TryFinishTargets(QueueState state, ByteReader from) => state.IsShort
        || !Message.TryParse(from.Raw(from.Remaining), out Message message) || state.CatchUp.TryFinishTargets(message);
}
