using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Writes the messages that the machine has given to a connection, and reports them as sent.</summary>
/// <param name="session">The connection.</param>
internal sealed class Deliveries(Session session)
{
    // A message counts with at least this size, so that one sum covers both limits of the machine's window.
    private const int MinBytes = QueueLimits.UnsentBytes / QueueLimits.UnsentMessages;

    // An automatic acknowledgement waits so long for another request, whose batch it can share.
    private const int ReportMilliseconds = 50;

    private readonly Client _client = session.Client;
    private readonly List<ChannelNews> _news = [];
    private readonly Queue<Channel> _due = new();
    private readonly List<Channel> _unsent = [];
    private readonly HashSet<Channel> _unreported = [];
    private long _reportAt = Turns.Never;
    private long _resumeAt;
    private bool _isStopped;

    /// <summary>True if <see cref="Write"/> or <see cref="RestoreBody"/> has something to do.</summary>
    public bool HasWork => _client.Output.WantedBody is not null
        || (!_isStopped && !_client.HasHungUp && (_client.Mailbox.HasNews || MayWrite));

    private bool MayWrite => _due.Count > 0 && !_client.Output.IsFull && _client.Turns.IsDue(_resumeAt)
        && (!_client.DeliveryPacer.IsWaiting || _client.DeliveryPacer.MayPass());

    /// <summary>Writes nothing from now on.</summary>
    public void Stop() => _isStopped = true;

    /// <summary>Notes that a channel may have something to deliver.</summary>
    public void MarkDue(Channel channel)
    {
        if (!channel.IsDue) { _due.Enqueue(channel); }
        (channel.IsDue, channel.LacksMemory) = (true, false);
    }

    /// <summary>Continues a channel that has come from another member.</summary>
    public void TakeOver(Channel channel)
    {
        session.Lease.Watch();
        MarkDue(channel);
        if (channel.Sent > 0 && _unreported.Add(channel)) { _reportAt = _client.Turns.Now; }

        // The lease may have passed the channel's news before it knew the connection.
        using IReadView? view = session.Lease.Read();
        if (view is not null && QueueQueries.Channel(view, session.Id, channel.Id) is { } row)
        {
            _client.Mailbox.Post(row.LastNews);
        }
    }

    /// <summary>Notes that the machine has applied a consume or a cancel, which the channel has waited for.</summary>
    public void NoteApplied(in Step step)
    {
        (Channel channel, var consumer) = (step.Channel!, (Subscriber)step.State!);
        if (step.Method == Method.BasicConsume) { consumer.HasStarted = true; }
        else if (channel.ByNumber.Remove(consumer.Number)) { channel.Cancels--; }
        MarkDue(channel);
    }

    /// <summary>Writes deliveries until the output is full. Channels take turns.</summary>
    public void Write()
    {
        if (_isStopped || _client.HasHungUp || !HasWork) { return; }
        if (_client.Mailbox.HasNews) { ReadNews(); }
        if (_due.Count == 0 || _client.Output.IsFull) { return; }
        using IReadView? view = session.Lease.Read();
        if (view is null)
        {
            _resumeAt = _client.Turns.After(ReportMilliseconds);
            return;
        }

        while (_due.TryDequeue(out Channel? channel))
        {
            channel.IsDue = false;
            if (channel.IsClosing || channel.Cancels > 0 || TryWrite(view, channel)) { continue; }
            MarkDue(channel);
            return;
        }
    }

    /// <summary>Reads a body again that has left the memory while its client did not read.</summary>
    public void RestoreBody()
    {
        Output output = _client.Output;
        if (output.WantedBody is not { } body || !output.TryGrow(body.Size)) { return; }
        try
        {
            using IReadView? view = session.Lease.Read();
            if (view is not null && QueueQueries.TryReadMessage(view, body.Message, out Message message))
            {
                output.Restore(message.Body);
            }
            else { _client.Keyspace.NoteClosed(_client.Address, "a partly sent message no longer exists"); }
        }
        finally
        {
            if (output.WantedBody is not null) { output.Close(); } // No frame can follow half a message.
        }
    }

    /// <summary>Writes the answer to <c>basic.get</c>. Returns false if it must wait for room.</summary>
    public bool TryAnswerGet(in Step step, in OpResult result)
    {
        (Channel channel, FrameWriter frames) = (step.Channel!, _client.Output.Frames);
        using IReadView? view = result.Outcome != Outcome.Done ? null : session.Lease.Read();
        if (view is null && result.Outcome == Outcome.Done)
        {
            if (session.Lease.TryMove()) { return false; }
            throw new ProtocolException(ErrorCode.ConnectionForced, "this member cannot read the keyspace now");
        }

        // The message has returned to its queue if a close of the channel was in the same batch.
        Entry? taken =
            view is null ? null : QueueQueries.Taken(view, new(session.Id, channel.Id, result.Numbers[0], 0));
        if (view is null || taken is not { } entry || _client.HasHungUp)
        {
            frames.Begin(channel.Number, Method.BasicGetEmpty).Short(""u8).End();
            return true;
        }

        if (!_client.Output.TryReserve(entry.Size)) { return false; }
        Message message = MessageOf(view, entry);
        frames.Begin(channel.Number, Method.BasicGetOk).U64(++channel.LastTag).Bit(entry.IsRedelivered)
            .Short(message.Exchange).Short(message.RoutingKey).U32((uint)Math.Min(result.Numbers[1], uint.MaxValue))
            .End();
        WriteContent(channel, entry, message, hasReceipt: false);
        if (step.Has(StepTraits.AutoAck) || channel.IsClosing || _isStopped) { _client.Output.TryKeepBody(); }
        if (step.Has(StepTraits.AutoAck))
        {
            var ack = new Step(Method.BasicAck, channel, StepTraits.Passes | StepTraits.Internal);
            session.Batches.For(ack).Settle(ack, Settlement.Acknowledge, entry.Delivery);
        }
        else { channel.Unacknowledged.Add(channel.LastTag, entry.Delivery); }

        return true;
    }

    /// <summary>Counts all written deliveries as sent, if the socket has taken all frames.</summary>
    public void NoteOutput()
    {
        if (_unsent.Count == 0 || !_client.Output.IsIdle) { return; }
        foreach (Channel channel in _unsent)
        {
            channel.Sent = channel.Written;
            bool isUrgent = channel.UnreportedBytes >= QueueLimits.UnsentBytes / 2;
            if (!isUrgent && !channel.OwesAcknowledgement) { continue; }
            (channel.UnreportedBytes, channel.OwesAcknowledgement) = (isUrgent ? 0 : channel.UnreportedBytes, false);
            _unreported.Add(channel);
            _reportAt = Math.Min(_reportAt, _client.Turns.Now + (isUrgent ? 0 : ReportMilliseconds));
        }

        _unsent.Clear();
    }

    /// <summary>Adds reports of what was sent to the next batch, if they are due or it is proposed anyway.</summary>
    public void Report()
    {
        if (_unreported.Count == 0 || _isStopped || !(session.Batches.HasNext || _client.Turns.IsDue(_reportAt)))
        {
            return;
        }

        foreach (Channel channel in _unreported)
        {
            if (channel.IsClosing) { continue; }
            session.Batches.Add(new(Method.None, channel, StepTraits.Passes | StepTraits.Internal)).Sent(channel.Sent);
        }

        _unreported.Clear();
        _reportAt = Turns.Never;
    }

    private static Message MessageOf(IReadView view, scoped in Entry entry) =>
        QueueQueries.TryReadMessage(view, entry.Message, out Message message)
            ? message
            : throw new InvalidDataException($"The delivered message {entry.Message} has no body.");

    private void ReadNews()
    {
        _news.Clear();
        _client.Mailbox.TakeNews(_news);
        foreach (ChannelNews news in _news)
        {
            if (session.Channels.Find(news.Channel) is not { } channel) { continue; }
            channel.Dismissals = (news.Dismissals, channel.Dismissals.Seen);
            MarkDue(channel);
            if (news.Timeout == 0) { continue; }
            session.Channels.Close(channel, ProtocolException.Precondition(
                $"delivery acknowledgement on channel {channel.Number} timed out. Timeout value used: {news.Timeout} "
                + "ms. This timeout value can be configured, see consumers doc guide to learn more"));
        }
    }

    // Returns false if the output has no room, or the keyspace's limits delay the next delivery. Whatever else stops
    // the channel marks it as due again.
    private bool TryWrite(IReadView view, Channel channel)
    {
        foreach (Entry entry in QueueQueries.Deliveries(view, session.Id, channel.Id, channel.Written))
        {
            if (entry.Consumer == 0) { continue; } // The answer to a get carries it.
            Subscriber consumer = channel.ByNumber[entry.Consumer];
            channel.LacksMemory = !entry.IsAutoAck && !channel.Unacknowledged.TryReserve();
            if (!consumer.HasStarted || channel.LacksMemory) { return true; }
            if (!_client.DeliveryPacer.MayPass() || !_client.Output.TryReserve(entry.Size)) { return false; }
            _client.DeliveryPacer.Pass();
            Message message = MessageOf(view, entry);
            _client.Output.Frames.Begin(channel.Number, Method.BasicDeliver).Short(consumer.Tag).U64(++channel.LastTag)
                .Bit(entry.IsRedelivered).Short(message.Exchange).Short(message.RoutingKey).End();
            WriteContent(channel, entry, message, consumer.WantsReceipts);
            if (!entry.IsAutoAck) { channel.Unacknowledged.Add(channel.LastTag, entry.Delivery); }
            if (channel.Sent == channel.Written) { _unsent.Add(channel); }
            channel.Written = entry.Delivery;
            channel.UnreportedBytes += Math.Max(MinBytes, entry.Size);
            channel.OwesAcknowledgement |= entry.IsAutoAck;
        }

        if (channel.Dismissals.All != channel.Dismissals.Seen) { NotifyCancels(view, channel); }
        return true;
    }

    private void WriteContent(Channel channel, in Entry entry, scoped in Message message, bool hasReceipt)
    {
        scoped MessageProperties properties = message.Properties;
        bool hasCount = entry.CountsDeliveries && entry.IsRedelivered;
        if (hasCount || hasReceipt)
        {
            FieldTable headers = properties.Headers;
            if (hasCount) { headers = headers.With("x-delivery-count", FieldValue.Of(entry.Deliveries - 1)); }
            if (hasReceipt) { headers = headers.With(Receipt.Header, FieldValue.Of(entry.Receipt.ToString())); }
            properties = properties.With(headers);
        }

        _client.Output.Frames.Content(channel.Number, properties.Bytes, message.Body);
        _client.Output.NoteMessage(new(channel.Number, entry.Message, entry.Size));
        _client.Keyspace.Throttle.Count(sent: properties.Bytes.Length + message.Body.Length);
    }

    // The notice follows a consumer's last delivery, because the same view has shown that there is no further one.
    private void NotifyCancels(IReadView view, Channel channel)
    {
        HashSet<long> alive =
            [.. QueueQueries.Consumers(view, session.Id, channel.Id).Select(static one => one.Number)];
        foreach (Subscriber consumer in channel.ByNumber.Values)
        {
            if (!consumer.HasStarted || alive.Contains(consumer.Number)) { continue; }
            channel.ByNumber.Remove(consumer.Number);
            channel.ByTag.Remove(Encoding.UTF8.GetString(consumer.Tag));
            if (!_client.WantsCancels) { continue; }
            _client.Output.Frames.Begin(channel.Number, Method.BasicCancel).Short(consumer.Tag).Bit(true).End();
        }

        if (channel.ByNumber.Values.All(static consumer => consumer.HasStarted))
        {
            channel.Dismissals = (channel.Dismissals.All, channel.Dismissals.All);
        }
    }
}
