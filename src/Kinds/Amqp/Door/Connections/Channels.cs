using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Doors.Metrics;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Opens and closes the channels of a connection, and passes their frames on.</summary>
/// <param name="session">The connection.</param>
internal sealed class Channels(Session session)
{
    // Some clients interleave the frames of all their channels, so many messages can arrive at the same time.
    private readonly long _maxUnfinishedBytes =
        Math.Clamp(session.Client.Keyspace.Memory.Bytes / 8, 2 * QueueLimits.BodyBytes, 16 * QueueLimits.BodyBytes);

    private readonly Dictionary<ushort, Channel> _byNumber = [];
    private readonly Dictionary<long, Channel> _byId = [];
    private readonly Publishing _publishing = new(session);
    private long _lastId;

    /// <summary>The size of the messages that are still arriving, and of the open transactions.</summary>
    public int UnfinishedBytes { get; private set; }

    /// <summary>The channels that are not closing, and for which the machine may have a row.</summary>
    public IEnumerable<Channel> InMachine => _byId.Values.Where(static one => one.IsInMachine);

    /// <summary>Returns a channel that is not closing by the door's number, or null.</summary>
    public Channel? Find(long id) => _byId.GetValueOrDefault(id);

    /// <summary>Serves a frame. If it must wait, the connection gets a turn when it can try again.</summary>
    /// <param name="frame">A frame of a channel.</param>
    /// <param name="method">Its method, if it has one.</param>
    /// <param name="fields">The fields that follow the method.</param>
    /// <exception cref="ProtocolException">The connection must close.</exception>
    public bool TryServe(Frame frame, Method method, ref FieldReader fields)
    {
        // Settlements need no memory, and free some, so they are served during any shortage.
        Batches batches = session.Batches;
        bool hasRoom = method is Method.BasicAck or Method.BasicNack or Method.BasicReject
            ? batches.MaySettle
            : batches.HasRoom && session.Client.Input.TryKeep(
                batches.Bytes + batches.OverheadBytes + UnfinishedBytes + frame.Length,
                mayWait: !batches.IsFlying && !batches.HasNext);
        if (!hasRoom) { return false; }
        Channel? channel = _byNumber.GetValueOrDefault(frame.Channel);
        if (channel is null or { IsClosing: true })
        {
            ServeUnopened(frame.Channel, channel, method);
            return true;
        }

        if (!TryAdmit(frame, method)) { return false; }
        try
        {
            bool isServed = true;
            if (channel.Content is null && frame.Type == FrameType.Method)
            {
                isServed = TryServe(channel, method, ref fields);
            }
            else { _publishing.Continue(channel, frame); }

            Count(channel);
            return UnfinishedBytes <= _maxUnfinishedBytes ? isServed : throw new ProtocolException(
                ErrorCode.ResourceError,
                $"unfinished messages and transactions exceed the limit of {_maxUnfinishedBytes} bytes; "
                + "publish on fewer channels at a time");
        }
        catch (ProtocolException error) when (error.IsOfChannel)
        {
            error.Method = frame.Type == FrameType.Method ? method : Method.BasicPublish;
            session.Client.Record(error.Method, CallMeter.Begin(), error.Code);
            Close(channel, error);
            return true;
        }
    }

    /// <summary>Closes a channel after its earlier requests.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="error">The error for the client. Null answers the client's own close.</param>
    public void Close(Channel channel, ProtocolException? error)
    {
        var step = new Step(Method.ChannelClose, channel) { State = error };
        if (channel.IsInMachine && !channel.IsClosing) { session.Batches.Add(step).CloseChannel(channel.Written); }
        else { session.Batches.AddLocal(step); }
        (channel.IsClosing, channel.Content, channel.Transaction) = (true, null, null);
        channel.Unacknowledged.Dispose();
        _byId.Remove(channel.Id);
        Count(channel);
    }

    /// <summary>Frees the number of a channel that is closed.</summary>
    public void Forget(Channel channel)
    {
        if (_byNumber.GetValueOrDefault(channel.Number) == channel) { _byNumber.Remove(channel.Number); }
    }

    /// <summary>Adds the operations that return the messages of all channels, before the connection ends.</summary>
    public void CloseAll()
    {
        foreach (Channel channel in InMachine)
        {
            // A message that may be partly sent must not be acknowledged, and must return as redelivered.
            BatchWriter batch = session.Batches.Add(new(Method.ChannelClose, channel, StepTraits.Internal));
            if (session.IsAnswering || channel.Sent == channel.Written) { batch.CloseChannel(channel.Written); }
            else { batch.Sent(channel.Sent); }
        }
    }

    /// <summary>Returns the memory of all channels.</summary>
    public void ReturnMemory()
    {
        foreach (Channel channel in _byId.Values) { channel.Unacknowledged.Dispose(); }
    }

    /// <summary>Writes its state for another member, or reads it.</summary>
    public void Carry(Handover state)
    {
        (_lastId, UnfinishedBytes) = (state.Carry(_lastId), state.Carry(UnfinishedBytes));
        state.Carry(_byNumber, one => new((ushort)state.Carry(one.Key), state.Carry(one.Value, session)!));
        state.Carry(_byId, one => new(state.Carry(one.Key), state.Carry(one.Value, session)!));
    }

    // The rest of a message never waits, nor does a request that frees something.
    private static bool IsLimited(Method method) => method
        is not (Method.None or Method.BasicAck or Method.BasicNack or Method.BasicReject or Method.BasicRecover
        or Method.BasicRecoverAsync or Method.BasicCancel or Method.BasicCancelOk or Method.ChannelClose
        or Method.ChannelCloseOk);

    private bool TryAdmit(Frame frame, Method method)
    {
        Client client = session.Client;
        if (IsLimited(method))
        {
            if (!client.RequestPacer.MayPass()) { return false; }
            client.RequestPacer.Pass();
        }
        else if (frame.Type == FrameType.Method) { return true; }

        client.Keyspace.Throttle.Count(received: frame.Length);
        return true;
    }

    private void Count(Channel channel)
    {
        int bytes = (channel.Content?.Bytes.Length ?? 0) + (channel.Transaction?.Bytes ?? 0);
        (UnfinishedBytes, channel.CountedBytes) = (UnfinishedBytes + bytes - channel.CountedBytes, bytes);
    }

    private void ServeUnopened(ushort number, Channel? closing, Method method)
    {
        if (method == Method.ChannelOpen && closing is null or { IsClosedByClient: true })
        {
            // As in RabbitMQ, the limit is on the count. A channel that the client has closed no longer counts.
            int max = session.Client.MaxChannel;
            if (closing is null && _byNumber.Count >= max
                && _byNumber.Values.Count(static one => !one.IsClosedByClient) >= max)
            {
                throw new ProtocolException(
                    ErrorCode.NotAllowed,
                    $"number of channels opened ({max}) has reached the negotiated channel_max ({max})");
            }

            var channel = new Channel(
                number, ++_lastId, new(session.Client.Keyspace.Memory, session.Client.Keyspace.Name));
            (_byNumber[number], _byId[channel.Id]) = (channel, channel);
            session.Batches.AddLocal(new(method, channel));
        }
        else if (closing is null)
        {
            // If both sides close a channel at once, the client's answer can follow the server's.
            if (method == Method.ChannelCloseOk) { return; }
            throw new ProtocolException(ErrorCode.ChannelError, "expected 'channel.open'");
        }
        else if (method == Method.ChannelCloseOk && closing is { HasFailed: true, IsClosedByClient: false })
        {
            Forget(closing);
        }
        else if (method == Method.ChannelClose && !closing.IsClosedByClient)
        {
            closing.IsClosedByClient = true;
            Close(closing, error: null);
        }
    }

    private bool TryServe(Channel channel, Method method, ref FieldReader fields)
    {
        switch (method)
        {
            case Method.BasicPublish:
                _publishing.Begin(channel, ref fields);
                break;
            case Method.BasicAck or Method.BasicNack or Method.BasicReject:
                return ConsumerMethods.TrySettle(session, channel, method, ref fields);
            case Method.BasicRecover or Method.BasicRecoverAsync:
                return ConsumerMethods.TryRecover(session, channel, method, ref fields);
            case Method.BasicQos or Method.BasicConsume or Method.BasicCancel or Method.BasicGet:
                ConsumerMethods.Serve(session, channel, method, ref fields);
                break;
            case Method.ConfirmSelect or Method.TxSelect or Method.TxCommit or Method.TxRollback:
                _publishing.ServeMode(channel, method, ref fields);
                break;
            case Method.ChannelOpen:
                throw new ProtocolException(ErrorCode.ChannelError, "second 'channel.open' seen");
            case Method.ChannelClose:
                channel.IsClosedByClient = true;
                Close(channel, error: null);
                break;
            case Method.ChannelFlow when (fields.U8() & 1) == 0:
                throw new ProtocolException(ErrorCode.NotImplemented, "active=false");
            case Method.ChannelFlow or Method.AccessRequest:
                session.Batches.AddLocal(new(method, channel));
                break;
            case Method.ChannelCloseOk or Method.BasicCancelOk:
                break;
            default:
                TopologyMethods.Serve(session, channel, method, ref fields);
                break;
        }

        return true;
    }
}
