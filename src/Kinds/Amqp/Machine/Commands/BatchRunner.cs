using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>Applies the commands that a <see cref="BatchWriter"/> builds.</summary>
internal static class BatchRunner
{
    public static void Run(QueueState state, ReadOnlySpan<byte> command, bool isAlarmed, ByteWriter reply)
    {
        var from = new ByteReader(command);
        var kind = (BatchKind)from.U8();
        (long id, long number) = unchecked(((long)from.U64(), (long)from.U64()));
        (string host, KvCaller caller) = id == 0 ? (from.Text(), Connection.ReadCaller(ref from)) : ("", default);
        Connection? connection = state.Sessions.Connection(id);
        if (!Enum.IsDefined(kind) || !IsFramed(from)) { reply.U8((byte)BatchStatus.Malformed); }
        else if (id == 0) { RunAs(state, host, caller, kind, isAlarmed, from, reply); }
        else if (connection is null) { reply.U8((byte)BatchStatus.Gone); }
        else if (number == connection.LastBatch && number > 0) { reply.Raw(connection.LastReply); }
        else if (number != connection.LastBatch + 1) { reply.U8((byte)BatchStatus.OutOfOrder); }
        else
        {
            state.Connection = connection;
            RunAs(state, connection.VirtualHost, connection.Caller, kind, isAlarmed, from, reply);
            (state.Change(connection).LastBatch, connection.LastReply) = (number, reply.ToArray());
        }
    }

    /// <summary>Makes the following operations those of a caller in a virtual host, if the caller may use it.</summary>
    public static BatchStatus Enter(QueueState state, string virtualHost, in KvCaller caller)
    {
        (state.Caller, state.Rights) = (caller, state.RightsOf(caller));
        if (!state.Rights.IsKnown) { return BatchStatus.Unauthenticated; }
        if (!state.Rights.MayEnter(virtualHost)) { return BatchStatus.Denied; }
        if (state.Topology.Host(virtualHost) is not { } host) { return BatchStatus.NoVirtualHost; }
        state.Host = host;
        return BatchStatus.Done;
    }

    /// <summary>Returns a command that has no connection, without its first operations.</summary>
    public static byte[] Skip(ReadOnlySpan<byte> command, int count)
    {
        var from = new ByteReader(command);
        _ = (from.U8(), from.U64(), from.U64(), from.Text(), Connection.ReadCaller(ref from));
        int header = command.Length - from.Remaining;
        for (int i = 0; i < count; i++) { Next(ref from, out _, out _); }
        return [.. command[..header], .. command[^from.Remaining..]];
    }

    /// <summary>True for a redrive, which takes dead letters to their workers and adds no message.</summary>
    public static bool OnlyMovesMessages(ReadOnlySpan<byte> command)
    {
        var from = new ByteReader(command);
        if ((from.U8(), from.U64(), from.U64()) is not (_, 0, _)) { return false; }
        from.Text();
        Connection.ReadCaller(ref from);
        Next(ref from, out Op operation, out _);
        return from.AtEnd && operation is Op.Redrive or Op.StartMove;
    }

    private static bool IsFramed(ByteReader from)
    {
        while (from.Remaining > 0) { Next(ref from, out _, out _); }
        return from.AtEnd;
    }

    private static ReadOnlySpan<byte> Next(scoped ref ByteReader from, out Op operation, out long channel)
    {
        (operation, channel) = ((Op)from.U8(), from.ReadCount(int.MaxValue));
        return from.Raw((int)Math.Min(from.U32(), int.MaxValue));
    }

    private static void RunAs(
        QueueState state, string host, in KvCaller caller, BatchKind kind, bool isAlarmed, ByteReader from,
        ByteWriter reply)
    {
        BatchStatus status = Enter(state, host, caller);
        reply.U8((byte)status);
        if (status != BatchStatus.Done) { return; }
        state.IsShort = isAlarmed || kind != BatchKind.Ordinary;
        Dictionary<long, Outcome>? stopped = null;
        (bool isLater, long transacting) = (false, -1);
        bool isChecking = false;
        int maxCopies =
            state.Has(FeatureLevel.QueueBudgets) ? state.Budgets.CopiesPerCommand : QueueLimits.CopiesPerCommand;
        while (from.Remaining > 0)
        {
            var arguments = new ByteReader(Next(ref from, out Op operation, out long channel));
            bool settles = operation is Op.Settle or Op.Sent;

            // The operations that follow the checks of a channel's transaction are never split.
            isLater |= state.Connection is not null && channel != transacting
                && state.Publisher.Copies >= maxCopies;
            if (operation == Op.CheckPublish) { transacting = channel; }
            else { state.Publisher.Checked.Clear(); }
            state.Publisher.IsCommitting = channel == transacting;
            Outcome stop = stopped?.GetValueOrDefault(channel) ?? Outcome.Done;
            bool passes = stop == Outcome.Done || (stop == Outcome.NoSpace && settles && channel != transacting)
                || (stop == Outcome.Failed && operation == Op.CloseChannel);

            // Messages go to the consumers that earlier operations have made room for, before anything else happens.
            if (!settles) { state.Dispatcher.Run(); }
            state.Channel = channel;
            OpResult result = !passes ? new(Outcome.Skipped)
                : isLater || (!isChecking && !TryCatchUp(state, operation, arguments, from)) ? new(Outcome.Later)
                : Run(state, operation, ref arguments);
            isChecking = operation == Op.CheckPublish;

            // A queue that is behind holds up only its channel. A batch without channels waits as a whole.
            bool waits = result.Outcome == Outcome.Later && !isLater;
            isLater |= waits && channel == 0;
            if (channel != 0 && (waits || result.Outcome is Outcome.Failed or Outcome.NoSpace or Outcome.Contested))
            {
                (stopped ??= [])[channel] = result.Outcome;
            }

            result.Write(reply);
        }
    }

    // The first check of a transaction stands for all, because the door would not send the earlier ones again.
    private static bool TryCatchUp(QueueState state, Op operation, scoped ByteReader arguments, scoped ByteReader rest)
    {
        if (!state.CatchUp.MayBeNeeded) { return true; }
        bool isMet = Prerequisites.TryMeet(state, operation, arguments);
        while (isMet && operation == Op.CheckPublish && rest.Remaining > 0)
        {
            var next = new ByteReader(Next(ref rest, out operation, out _));
            isMet = operation != Op.CheckPublish || Prerequisites.TryMeet(state, operation, next);
        }

        return isMet;
    }

    // An earlier operation of the batch may have ended its connection or its virtual host.
    private static OpResult Run(QueueState state, Op operation, ref ByteReader arguments) =>
        state.Connection is { IsRemoved: true } || state.Topology.Host(state.Host.Name) != state.Host
            ? new(Outcome.Skipped)
            : Operations.Run(state, operation, ref arguments);
}
