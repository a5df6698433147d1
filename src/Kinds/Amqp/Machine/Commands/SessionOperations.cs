using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>The operations on leases, connections, channels and consumers.</summary>
public static class SessionOperations
{
    /// <summary>
    /// Opens a connection for the caller and virtual host of a batch without a connection, and renews the member's
    /// lease or begins one. Returns the ids of the connection and the lease. If the door repeats it after an unknown
    /// outcome, the unused connection ends with the lease.
    /// </summary>
    /// <param name="batch">The batch.</param>
    /// <param name="member">The door's member.</param>
    /// <param name="token">A random number for each run of the door. A lease with another one ends.</param>
    /// <param name="description">Describes the connection to operators, in at most 255 bytes.</param>
    /// <param name="milliseconds">The length of the lease, which needs feature level 26; null for the default.</param>
    public static void OpenConnection(
        this BatchWriter batch, ulong member, ulong token, string description, int? milliseconds = null)
    {
        ByteWriter to = batch.Add(Op.OpenConnection);
        to.U64(member);
        to.U64(token);
        to.Text(description);
        if (milliseconds is { } length) { to.VarInt(length); }
    }

    /// <summary>
    /// From feature level 26, alone in a batch of <c>KvCaller.Member</c>: takes a connection from a lease into that of
    /// the member. It answers like the opening of a connection, and may be repeated. The outcome is
    /// <see cref="Outcome.Nothing"/> if the connection has ended or belongs to a third lease.
    /// </summary>
    public static void MoveConnection(
        this BatchWriter batch, ulong member, ulong token, long connection, long fromLease, int milliseconds)
    {
        ByteWriter to = batch.Add(Op.MoveConnection);
        to.U64(member);
        to.U64(token);
        to.Numbers(connection, fromLease, milliseconds);
    }

    /// <summary>
    /// Ends the batch's connection, and its lease if it was the last one. Close the channels first, or their unsent
    /// messages count as delivered. A repetition of this batch has the status <see cref="BatchStatus.Gone"/>.
    /// </summary>
    public static void CloseConnection(this BatchWriter batch) => batch.Add(Op.CloseConnection);

    /// <summary>From feature level 26: says that the member causes the closes that follow in this batch.</summary>
    public static void Interrupt(this BatchWriter batch) => batch.Add(Op.Interrupt);

    /// <summary>
    /// Renews a lease, alone in a batch of <c>KvCaller.Member</c>. The outcome is <see cref="Outcome.Nothing"/> if the
    /// lease has ended.
    /// </summary>
    public static void RenewLease(this BatchWriter batch, long lease) => batch.Add(Op.RenewLease).VarInt(lease);

    /// <summary>From feature level 26: renews a lease for a time, and ends the suspension with this number.</summary>
    public static void RenewLease(this BatchWriter batch, long lease, int milliseconds, long suspension) =>
        batch.Add(Op.RenewLease).Numbers(lease, milliseconds, suspension);

    /// <summary>From feature level 26: suspends the leases of all members but these.</summary>
    public static void SuspendLeases(this BatchWriter batch, params IEnumerable<ulong> reachable)
    {
        ByteWriter to = batch.Add(Op.SuspendLeases);
        foreach (ulong member in reachable) { to.U64(member); }
    }

    /// <summary>Closes the channel and returns its messages. Those after the delivery number were not sent.</summary>
    public static void CloseChannel(this BatchWriter batch, long sentThrough) =>
        batch.Add(Op.CloseChannel).VarInt(sentThrough);

    /// <summary>Sets the prefetch limit that the channel's consumers share; 0 for none.</summary>
    public static void LimitChannel(this BatchWriter batch, int prefetch) =>
        batch.Add(Op.LimitChannel).VarInt(prefetch);

    /// <summary>Begins a consumer. Its deliveries can be in a view before the door has the reply.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="consumer">The door's positive number for it, which the channel never uses again.</param>
    /// <param name="tag">The tag by which the client knows it.</param>
    /// <param name="queue">The queue.</param>
    /// <param name="prefetch">Its own prefetch limit; 0 for none.</param>
    /// <param name="isAutoAck">True if a message is acknowledged once the door reports it as sent.</param>
    /// <param name="isExclusive">True if the queue may have no other consumer.</param>
    /// <param name="arguments">The client's arguments.</param>
    public static void Consume(
        this BatchWriter batch, long consumer, string tag, string queue, int prefetch = 0, bool isAutoAck = false,
        bool isExclusive = false, FieldTable arguments = default)
    {
        ByteWriter to = batch.Add(Op.Consume);
        to.Numbers(consumer, prefetch);
        to.Text(tag);
        to.Text(queue);
        to.Bool(isAutoAck);
        to.Bool(isExclusive);
        to.Table(arguments);
    }

    /// <summary>
    /// Ends a consumer, if it exists. Its messages after the delivery number return as not sent, so the door must skip
    /// them from now on. The channel keeps the earlier ones.
    /// </summary>
    public static void Cancel(this BatchWriter batch, long consumer, long sentThrough) =>
        batch.Add(Op.Cancel).Numbers(consumer, sentThrough);

    internal static OpResult OpenConnection(QueueState state, ref ByteReader from)
    {
        (ulong member, ulong token, string description) = (from.U64(), from.U64(), from.Name());
        int length = ReadLeaseLength(ref from);
        if (!from.AtEnd) { return Refusals.Malformed; }
        Connection connection = state.Sessions.Open(member, token, description, length);
        return OpResult.Done(connection.Id, connection.Lease);
    }

    internal static OpResult MoveConnection(QueueState state, ref ByteReader from)
    {
        (ulong member, ulong token, long id, long fromLease) = (from.U64(), from.U64(), from.VarInt(), from.VarInt());
        int length = ReadLeaseLength(ref from);
        if (!from.AtEnd) { return Refusals.Malformed; }
        return state.Sessions.Connection(id) is { } connection
            && state.Sessions.TryMove(connection, fromLease, member, token, length)
                ? OpResult.Done(id, connection.Lease)
                : new(Outcome.Nothing);
    }

    internal static OpResult CloseConnection(QueueState state)
    {
        state.Sessions.Close(state.Connection!);
        return default;
    }

    internal static OpResult Interrupt(QueueState state)
    {
        state.IsInterrupted = true;
        return default;
    }

    internal static OpResult RenewLease(QueueState state, ref ByteReader from)
    {
        (long id, int length) = (from.VarInt(), ReadLeaseLength(ref from));
        long suspension = from.Remaining > 0 ? from.VarInt() : 0;
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (state.Sessions.Lease(id) is not { } lease) { return new(Outcome.Nothing); }
        state.Sessions.Renew(lease, length);
        if (lease.IsSuspended && lease.Suspension == suspension) { state.Sessions.Resume(lease); }
        return default;
    }

    internal static OpResult SuspendLeases(QueueState state, ref ByteReader from)
    {
        var reachable = new List<ulong>();
        while (from.Remaining >= sizeof(ulong)) { reachable.Add(from.U64()); }
        if (!from.AtEnd) { return Refusals.Malformed; }
        state.Sessions.SuspendAllBut(reachable);
        return default;
    }

    internal static OpResult CloseChannel(QueueState state, ref ByteReader from)
    {
        long sentThrough = from.VarInt();
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (state.Connection!.Channels.TryGetValue(state.Channel, out ChannelState? channel))
        {
            state.Sessions.Close(channel, sentThrough);
        }

        return default;
    }

    internal static OpResult LimitChannel(QueueState state, ref ByteReader from)
    {
        int prefetch = from.VarInt32();
        if (!from.AtEnd) { return Refusals.Malformed; }
        ChannelState channel = state.Change(state.Sessions.CurrentChannel());
        channel.Prefetch = prefetch;
        state.Dispatcher.Wake(channel);
        return default;
    }

    internal static OpResult Consume(QueueState state, ref ByteReader from)
    {
        (long number, int prefetch) = (from.VarInt(), from.VarInt32());
        (string tag, string name) = (from.Name(), from.CleanName());
        (bool isAutoAck, bool isExclusive, FieldTable arguments) = (from.Bool(), from.Bool(), from.Table());
        if (!from.AtEnd || number <= 0 || state.Sessions.CurrentChannel().Consumers.ContainsKey(number))
        {
            return Refusals.Malformed;
        }

        if (Guards.FindQueue(state, name, Need.Read, out LiveQueue queue) is { } refusal) { return refusal; }
        if (arguments["x-priority"] is { Number: null } priority)
        {
            return new(
                ReplyCode.PreconditionFailed,
                $"invalid arg 'x-priority' for {Refusals.Queue(state, name)}: "
                + $"{{unacceptable_type,{priority.TypeName}}}");
        }

        if (QueueTypeRules.CheckConsumer(state, queue, arguments) is { } unsupported) { return unsupported; }
        if (isExclusive && queue.Settings is { IsTyped: true, IsQuorum: false, HasSingleConsumer: true })
        {
            return InUse();
        }

        if (queue.Consumers is [Consumer first, ..] && (isExclusive || first.IsExclusive))
        {
            return Refusals.Contest(state, first.Connection, InUse());
        }

        if (Guards.CheckMemory(state, Consumer.Weight, QueueLimits.ConsumerReserve) is { } full) { return full; }
        long id = state.NextId();
        state.Sessions.Add(new Consumer
        {
            Connection = state.Connection!.Id,
            Channel = state.Channel,
            Number = number,
            Id = id,
            Turn = id,
            Queue = queue.Id,
            Tag = tag,
            IsAutoAck = isAutoAck,
            IsExclusive = isExclusive,
            Prefetch = prefetch == 0 && !isAutoAck && queue.Settings.IsQuorum ? QueueLimits.QuorumPrefetch : prefetch,
            Priority = arguments["x-priority"]?.Number ?? 0,
            Timeout = Math.Clamp(arguments["x-consumer-timeout"]?.Number ?? 0, 0, QueueLimits.Duration),
        });
        return default;

        OpResult InUse() => new(ReplyCode.AccessRefused, $"{Refusals.Queue(state, name)} in exclusive use");
    }

    internal static OpResult Cancel(QueueState state, ref ByteReader from)
    {
        (long number, long sentThrough) = (from.VarInt(), from.VarInt());
        if (!from.AtEnd) { return Refusals.Malformed; }
        if (!state.Connection!.Channels.TryGetValue(state.Channel, out ChannelState? channel)) { return default; }
        state.Dispatcher.NoteSent(channel, sentThrough);
        if (channel.Consumers.TryGetValue(number, out Consumer? consumer)) { state.Sessions.Cancel(consumer); }
        foreach (Entry entry in state.Dispatcher.Unsent(channel, long.MaxValue))
        {
            if (entry.Consumer == number) { state.Dispatcher.Return(entry, wasSent: false); }
        }

        return default;
    }

    private static int ReadLeaseLength(ref ByteReader from) =>
        Math.Max(from.Remaining > 0 ? from.VarInt32() : 0, QueueLimits.LeaseMilliseconds);
}
