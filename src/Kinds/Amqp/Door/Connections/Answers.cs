using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Doors.Audit;
using Quorate.Node;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Turns the reply to a batch into frames. It pauses while the client has too much to read.</summary>
/// <param name="session">The connection.</param>
internal sealed class Answers(Session session)
{
    private const ushort NoRoute = 312;

    private readonly Client _client = session.Client;
    private readonly List<OpResult> _results = [];
    private readonly HashSet<Channel> _stopped = [];
    private Batch? _batch;
    private RequestTimes? _times;
    private int _next;
    private int _publishes;
    private int _acks;
    private (Channel? Channel, long Through, bool IsMultiple) _confirm;

    /// <summary>True from <see cref="Begin"/> until <see cref="TryFinish"/> succeeds.</summary>
    public bool IsActive => _batch is not null;

    /// <summary>How many steps of the batch in flight have their answers.</summary>
    public int Answered => IsActive ? _next : 0;

    /// <summary>The steps that the machine did not run, and which must be sent again.</summary>
    public List<Step> Deferred { get; } = [];

    /// <summary>The channels that wait for space or a lease. Only their settlements may pass earlier steps.</summary>
    public List<Channel> Held { get; } = [];

    /// <summary>True if even the first operation has found its queue behind.</summary>
    public bool IsStalled => _results is [{ Outcome: Outcome.Later }, ..];

    /// <summary>True if a step was deferred because it needs space.</summary>
    public bool LacksSpace { get; private set; }

    /// <summary>True if a step was deferred until another member's lease ends or is renewed.</summary>
    public bool MustPause { get; private set; }

    /// <summary>True if the machine has left steps for later, because the batch had done much work.</summary>
    public bool WasCutShort { get; private set; }

    /// <summary>True if a channel has failed, so that its waiting steps must be dropped.</summary>
    public bool HasFailure { get; private set; }

    // Whatever else is written follows the confirms so far.
    private FrameWriter Frames
    {
        get
        {
            FrameWriter frames = _client.Output.Frames;
            if (_confirm is ({ } channel, long through, bool isMultiple))
            {
                frames.Begin(channel.Number, Method.BasicAck).U64((ulong)through).Bit(isMultiple).End();
                _confirm = default;
            }

            return frames;
        }
    }

    /// <summary>Begins to answer a batch, which must not change until <see cref="TryFinish"/> succeeds.</summary>
    public void Begin(Batch batch, BatchReply reply, RequestTimes? times)
    {
        _results.Clear();
        if (_results.Capacity > 4 * Math.Max(64, batch.Writer.Count)) { _results.Capacity = batch.Writer.Count; }
        _stopped.Clear();
        Held.Clear();
        Deferred.Clear();
        for (int i = 0; i < batch.Writer.Count; i++) { _results.Add(reply.Next()); }
        WasCutShort = false;
        (_batch, _times, _next, LacksSpace, MustPause, HasFailure) = (batch, times, 0, false, false, false);
    }

    /// <summary>Writes answers. If some remain, the connection gets a turn when they have room.</summary>
    public bool TryFinish()
    {
        Batch batch = _batch!;
        ReadOnlySpan<Step> steps = batch.Steps;
        while (_next < steps.Length && TryAnswer(batch, steps[_next])) { _next++; }
        _ = Frames;
        if (_next < steps.Length) { return false; }
        _client.Record(Method.BasicPublish, batch.Begun, times: _times, count: _publishes);
        _client.Record(Method.BasicAck, batch.Begun, times: _times, count: _acks);
        (_batch, _publishes, _acks) = (null, 0, 0);
        return true;
    }

    /// <summary>Writes its state for another member, or reads it.</summary>
    public void Carry(Handover state, Batch flying)
    {
        if (!state.Carry(IsActive)) { return; }
        (_batch, _next) = (flying, state.Carry(_next));
        state.Carry(_results, result => state.Carry(result));
        state.Carry(_stopped, channel => state.Carry(channel, session)!);
        state.Carry(Held, channel => state.Carry(channel, session)!);
        state.Carry(Deferred, step => state.Carry(step, session));
        (LacksSpace, MustPause) = (state.Carry(LacksSpace), state.Carry(MustPause));
        (WasCutShort, HasFailure) = (state.Carry(WasCutShort), state.Carry(HasFailure));
    }

    private bool TryAnswer(Batch batch, in Step step)
    {
        if (step.Channel is not { } channel || step.IsDropped) { return true; }
        if (session.IsAnswering && (_client.Output.IsBackedUp || _client.Output.AwaitsAudit)) { return false; }
        OpResult result = step.Operation >= 0 ? _results[step.Operation]
            : _stopped.Contains(channel) ? new(Outcome.Skipped)
            : default;
        switch (result.Outcome)
        {
            case Outcome.Contested when step.Number == 0 || result.Numbers[1] == 0 || step.Number == result.Numbers[1]:
                MustPause = true;
                Held.Add(channel);
                return Defer(step with { Number = result.Numbers[1] });
            case Outcome.Failed when result.Code == ReplyCode.NotImplemented && session.IsAnswering:
                _ = Frames;
                throw new ProtocolException(ErrorCode.NotImplemented, result.Text) { Method = step.Method };
            case Outcome.Contested or Outcome.Failed:
                return Fail(batch, step, new((ErrorCode)result.Code, result.Text));
            case Outcome.NoSpace or Outcome.Skipped or Outcome.Later:
                WasCutShort |= result.Outcome == Outcome.Later;
                LacksSpace |= result.Outcome == Outcome.NoSpace;
                if (result.Outcome == Outcome.NoSpace) { Held.Add(channel); }
                return Defer(step);
        }

        if (session.IsAnswering && !step.Has(StepTraits.Internal) && !TryWrite(batch, step, result)) { return false; }
        if (step.Has(StepTraits.Internal) || step.State is ProtocolException) { return true; }
        AuditOutcome ended = result.Outcome == Outcome.Rejected ? AuditOutcome.Failed : AuditOutcome.Ok;
        AuditedSteps.Record(_client, step, ended, batch: batch);
        if (step.Method == Method.BasicPublish) { _publishes++; }
        else if (step.Method == Method.BasicAck) { _acks += (int)step.Number; }
        else { _client.Record(step.Method, batch.Begun, times: _times); }
        return true;
    }

    private bool Defer(in Step step)
    {
        _stopped.Add(step.Channel!);
        Deferred.Add(step);
        return true;
    }

    private bool Fail(Batch batch, in Step step, ProtocolException error)
    {
        _client.Record(error.Method = step.Method, batch.Begun, error.Code, _times);
        AuditOutcome outcome = error.Code == ErrorCode.AccessRefused ? AuditOutcome.Denied : AuditOutcome.Failed;
        AuditedSteps.Record(_client, step, outcome, error.Code, batch);
        HasFailure = true;
        session.Channels.Close(step.Channel!, error);
        if (session.IsAnswering) { WriteClose(step.Channel!, error); }
        step.Channel!.HasFailed = true;
        return true;
    }

    private void WriteClose(Channel channel, ProtocolException error)
    {
        if (!channel.HasFailed) { Frames.Close(channel.Number, error); }
        channel.HasFailed = true;
    }

    private bool TryWrite(Batch batch, in Step step, in OpResult result)
    {
        Channel channel = step.Channel!;
        switch (step.Method)
        {
            case Method.BasicPublish:
                return TryConfirm(batch, step, result.Outcome);
            case Method.BasicGet:
                _ = Frames;
                return session.Deliveries.TryAnswerGet(step, result);
            case Method.BasicAck or Method.BasicNack or Method.BasicReject:
                return true;
            case Method.ChannelClose when step.State is ProtocolException error:
                WriteClose(channel, error);
                return true;
            case Method.ChannelClose:
                session.Channels.Forget(channel);
                break;
            case Method.BasicConsume or Method.BasicCancel:
                session.Deliveries.NoteApplied(step);
                break;
        }

        if (step.Has(StepTraits.NoWait)) { return true; }
        FrameWriter frames = Frames.Begin(
            channel.Number, step.Method == Method.ExchangeUnbind ? Method.ExchangeUnbindOk : step.Method + 1);
        _ = step.Method switch
        {
            Method.ChannelOpen => frames.Long(default),
            Method.ChannelFlow => frames.Bit(true),
            Method.AccessRequest => frames.U16(1),
            Method.QueueDeclare => frames.Short((string)step.State!).U32(Count(result, 0)).U32(Count(result, 1)),
            Method.QueuePurge or Method.QueueDelete => frames.U32(Count(result, 0)),
            Method.BasicConsume or Method.BasicCancel => frames.Short(((Subscriber)step.State!).Tag),
            _ => frames,
        };
        frames.End();
        return true;

        // A declare without an operation names a queue of direct reply-to, which has no message and one consumer.
        static uint Count(in OpResult result, int index) =>
            result.Numbers.IsEmpty ? (uint)index : (uint)Math.Min(result.Numbers[index], uint.MaxValue);
    }

    private bool TryConfirm(Batch batch, in Step step, Outcome outcome)
    {
        Channel channel = step.Channel!;
        if (outcome == Outcome.Unroutable && step.Has(StepTraits.Mandatory))
        {
            Message message = batch.MessageOf(step);
            FrameWriter frames = Frames;
            if (!_client.Output.TryReserve(message.Properties.Bytes.Length + message.Body.Length)) { return false; }
            frames.Begin(channel.Number, Method.BasicReturn).U16(NoRoute).Short("NO_ROUTE"u8).Short(message.Exchange)
                .Short(message.RoutingKey).End();
            MessageProperties properties = message.Properties;
            if (properties.HasHeader("BCC"u8)) { properties = properties.With(properties.Headers.Without("BCC")); }
            frames.Content(channel.Number, properties.Bytes, message.Body);
            _client.Output.NoteMessage();
        }

        if (step.Number == 0) { return true; }
        if (outcome == Outcome.Rejected)
        {
            Frames.Begin(channel.Number, Method.BasicNack).U64((ulong)step.Number).U8(0).End();
            return true;
        }

        bool continues = _confirm.Channel == channel;
        if (!continues) { _ = Frames; }
        _confirm = (channel, step.Number, continues);
        return true;
    }
}
