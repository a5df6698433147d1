using System.Text;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;

namespace Quorate.Amqp.Door.Connections;

/// <summary>A message whose frames are arriving.</summary>
internal sealed class Content
{
    /// <summary>The fields of the method, then the properties, and then the body if it has several frames.</summary>
    public ByteWriter Bytes { get; } = new();

    /// <summary>Where the properties begin.</summary>
    public int PropertiesStart { get; set; }

    /// <summary>Where the body begins, or 0 before the content header.</summary>
    public int BodyStart { get; set; }

    /// <summary>The bytes of the body that have yet to arrive.</summary>
    public int Missing { get; set; }
}

/// <summary>Puts the frames of published messages together, and serves confirms and transactions.</summary>
/// <param name="session">The connection.</param>
internal sealed class Publishing(Session session)
{
    /// <summary>The name with which a client uses direct reply-to.</summary>
    public const string ReplyTo = "amq.rabbitmq.reply-to";

    private const int BasicClass = 60;

    private Content? _spare;

    /// <summary>Serves <c>basic.publish</c>.</summary>
    public void Begin(Channel channel, ref FieldReader fields)
    {
        fields.U16();
        ReadOnlySpan<byte> kept = fields.Rest;
        fields.Short();
        fields.Short();
        if ((fields.U8() & 2) != 0) { throw new ProtocolException(ErrorCode.NotImplemented, "immediate=true"); }
        Content content = channel.Content = _spare ?? new();
        _spare = null;
        content.Bytes.Raw(kept[..^fields.Rest.Length]);
        (content.PropertiesStart, content.BodyStart) = (content.Bytes.Length, 0);
    }

    /// <summary>Serves a frame that should be the header or a part of the body of a message.</summary>
    public void Continue(Channel channel, Frame frame)
    {
        if (channel.Content is not { } content) { throw Unexpected("method frame, got non method frame"); }
        ReadOnlySpan<byte> body = default;
        if (content.BodyStart == 0)
        {
            if (frame.Type != FrameType.Header)
            {
                throw Unexpected("content header for class 60, got non content header frame");
            }

            ReadHeader(channel, content, frame.Payload);
        }
        else if (frame.Type != FrameType.Body) { throw Unexpected("content body, got non content body frame"); }
        else if (frame.Payload.Length > content.Missing)
        {
            throw ProtocolException.FrameError("the body of a message is longer than its header says");
        }
        else if (frame.Payload.Length == content.Missing && content.Bytes.Length == content.BodyStart)
        {
            content.Missing = 0;
            body = frame.Payload; // A body of one frame is copied only into the batch.
        }
        else
        {
            // The buffer grows as bytes arrive, because a client may never send what it has announced.
            ByteWriter bytes = content.Bytes;
            if (bytes.Capacity - bytes.Length < frame.Payload.Length)
            {
                bytes.GrowTo(bytes.Length + Math.Min(content.Missing, Math.Max(bytes.Length, frame.Payload.Length)));
            }

            bytes.Raw(frame.Payload);
            content.Missing -= frame.Payload.Length;
            body = bytes.Written[content.BodyStart..];
        }

        if (content.Missing == 0) { Publish(channel, content, body); }
    }

    /// <summary>Serves <c>confirm.select</c> and the class <c>tx</c>.</summary>
    public void ServeMode(Channel channel, Method method, ref FieldReader fields)
    {
        bool noWait = method == Method.ConfirmSelect && (fields.U8() & 1) != 0;
        switch (method)
        {
            case Method.ConfirmSelect when channel.Transaction is not null:
                throw ProtocolException.Precondition("cannot switch from tx to confirm mode");
            case Method.ConfirmSelect:
                channel.NextPublish = Math.Max(1, channel.NextPublish);
                break;
            case Method.TxSelect when channel.NextPublish > 0:
                throw ProtocolException.Precondition("cannot switch from confirm to tx mode");
            case Method.TxSelect:
                channel.Transaction ??= new(session.Id);
                break;
            default:
                ChannelTransaction transaction =
                    channel.Transaction ?? throw ProtocolException.Precondition("channel is not transactional");
                if (method == Method.TxCommit)
                {
                    AuditedSteps.Admit(session.Client, new(method, channel));
                    transaction.Commit(session.Batches);
                }
                else { transaction.RollBack(channel.Unacknowledged); }
                channel.Transaction = new(session.Id);
                break;
        }

        session.Batches.AddLocal(Step.Of(method, channel, noWait));
    }

    private static ProtocolException Unexpected(string what) =>
        new(ErrorCode.UnexpectedFrame, $"expected {what} instead");

    private void ReadHeader(Channel channel, Content content, ReadOnlySpan<byte> payload)
    {
        var fields = new FieldReader(payload);
        (int type, _, ulong size) = (fields.U16(), fields.U16(), fields.U64());
        if (type != BasicClass) { throw Unexpected($"content header for class 60, got one for class {type}"); }
        if (!MessageProperties.TryParse(fields.Rest, out MessageProperties properties))
        {
            throw new ProtocolException(ErrorCode.SyntaxError, "the properties of a message are malformed");
        }

        if (size > QueueLimits.BodyBytes)
        {
            throw ProtocolException.Precondition(
                $"message size {size} is larger than configured max size {QueueLimits.BodyBytes}");
        }

        if (properties.Has(MessageProperty.UserId)
            && Encoding.UTF8.GetString(properties[MessageProperty.UserId]) is var user && user != session.Client.User)
        {
            throw ProtocolException.Precondition(
                $"user_id property set to '{user}' but authenticated user was '{session.Client.User}'");
        }

        if (Ascii.Equals(properties[MessageProperty.ReplyTo], ReplyTo))
        {
            properties = properties.With(
                MessageProperty.ReplyTo,
                channel.ReplyConsumer?.ReplyQueue
                    ?? throw ProtocolException.Precondition("fast reply consumer does not exist"));
        }

        content.Bytes.Raw(properties.Bytes);
        (content.BodyStart, content.Missing) = (content.Bytes.Length, (int)size);
    }

    private void Publish(Channel channel, Content content, ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> bytes = content.Bytes.Written;
        var fields = new FieldReader(bytes);
        _ = MessageProperties.TryParse(bytes[content.PropertiesStart..content.BodyStart], out MessageProperties kept);
        var message = new Message
        {
            Exchange = fields.Short(),
            RoutingKey = fields.Short(),
            Properties = kept,
            Body = body,
        };
        StepTraits traits = StepTraits.Publishes | ((fields.U8() & 1) != 0 ? StepTraits.Mandatory : StepTraits.None);
        var step = new Step(Method.BasicPublish, channel, traits)
        {
            Number = channel.NextPublish == 0 ? 0 : channel.NextPublish++,
        };
        if (channel.Transaction is { } transaction) { transaction.Publish(step, message); }
        else { session.Batches.Add(step).Publish(message); }
        content.Bytes.Clear(maxRetainedBytes: Frame.MinBytes);
        (_spare, channel.Content) = (content, null);
    }
}
