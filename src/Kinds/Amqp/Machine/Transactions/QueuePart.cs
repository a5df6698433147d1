using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Amqp.Machine;

/// <summary>One operation of a <see cref="QueuePart"/>.</summary>
public abstract record PartStep;

/// <summary>Acknowledges a delivery. A stale receipt is a false condition.</summary>
/// <param name="Receipt">The delivery.</param>
public sealed record AckStep(Receipt Receipt) : PartStep;

/// <summary>Publishes a message.</summary>
/// <param name="VirtualHost">The virtual host of its exchange.</param>
/// <param name="IsMandatory">True to refuse the part unless a queue gets the message.</param>
/// <param name="Encoded">What <see cref="Message.Write"/> wrote.</param>
public sealed record PublishStep(string VirtualHost, bool IsMandatory, ReadOnlyMemory<byte> Encoded) : PartStep
{
    /// <summary>
    /// Null for the rules of an AMQP publish. Terms need <see cref="FeatureLevel.TransactionPublishOptions"/>.
    /// </summary>
    public SendTerms? Terms { get; init; }
}

/// <summary>Publishes to an SNS topic. It needs <see cref="FeatureLevel.SnsTopics"/>.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Message">The message.</param>
public sealed record TopicStep(string Topic, TopicMessage Message) : PartStep;

/// <summary>What the rules of SQS queues need to know about a published message.</summary>
/// <param name="Size">Its size as SQS counts it.</param>
/// <param name="Objection">Why SQS cannot carry its body or its headers. It is empty if SQS can.</param>
/// <param name="Delay">Its delay in seconds; null for that of each queue.</param>
/// <param name="Deduplication">Its deduplication id, or the hash of its body. It is empty if there is neither.</param>
/// <param name="IsHash">True if <paramref name="Deduplication"/> is the hash of its body.</param>
public sealed record SendTerms(int Size, string Objection, int? Delay, string Deduplication, bool IsHash)
{
    internal static SendTerms Read(ref ByteReader from) => new(
        from.VarInt32(), from.Text(), from.VarInt32() is >= 0 and int delay ? delay : null, from.Name(), from.Bool());

    internal void Write(ByteWriter to)
    {
        to.VarInt(Size);
        to.Text(Objection);
        to.VarInt(Delay ?? -1);
        to.Text(Deduplication);
        to.Bool(IsHash);
    }
}

/// <summary>What a queue keyspace does in a transaction across keyspaces.</summary>
/// <remarks>
/// The format is <c>1 | caller | count varuint</c>, and then for each step <c>0 | receipt</c> or
/// <c>1 | virtual host | mandatory u8 | message bytes</c>. A publish with terms begins with 2 and ends with them. The
/// results have a varuint for each step: 0 for an acknowledgement, and for a publish one more than its copies.
/// A publish to a topic is <c>3 | topic | message</c>.
/// </remarks>
/// <param name="Caller">The sender.</param>
/// <param name="Steps">The operations, in order.</param>
public sealed record QueuePart(KvCaller Caller, ImmutableArray<PartStep> Steps)
{
    private const byte Format = 1;
    private const byte Ack = 0, Publish = 1, PublishWithTerms = 2, ToTopic = 3;

    internal bool Publishes => Steps.Any(static step => step is not AckStep);

    /// <summary>Returns each step's number of copies; null for an acknowledgement.</summary>
    public static List<int?> ReadResults(ReadOnlySpan<byte> results)
    {
        var copies = new List<int?>();
        for (var from = new ByteReader(results); from.Remaining > 0;)
        {
            copies.Add(from.ReadCount(int.MaxValue) is > 0 and int number ? number - 1 : null);
        }

        return copies;
    }

    /// <summary>Returns the encoded part.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ByteWriter();
        to.U8(Format);
        Connection.Write(to, Caller);
        to.VarUInt((ulong)Steps.Length);
        foreach (PartStep step in Steps)
        {
            if (step is TopicStep topic)
            {
                to.U8(ToTopic);
                to.Text(topic.Topic);
                topic.Message.Write(to);
                continue;
            }

            if (step is not PublishStep publish)
            {
                to.U8(Ack);
                ((AckStep)step).Receipt.Write(to);
                continue;
            }

            to.U8(publish.Terms is null ? Publish : PublishWithTerms);
            to.Text(publish.VirtualHost);
            to.Bool(publish.IsMandatory);
            to.Bytes(publish.Encoded.Span);
            publish.Terms?.Write(to);
        }

        return to.WrittenMemory;
    }

    /// <summary>Reads a part without copying its messages. Returns null if it is malformed.</summary>
    internal static QueuePart? Decode(ReadOnlyMemory<byte> bytes)
    {
        var from = new ByteReader(bytes.Span);
        if (from.U8() != Format) { return null; }
        KvCaller caller = Connection.ReadCaller(ref from);
        var steps = new PartStep[from.ReadCount(TransactionLimits.MaxOperations)];
        for (int i = 0; i < steps.Length; i++)
        {
            byte kind = from.U8();
            if (kind is Ack or ToTopic)
            {
                steps[i] = kind == Ack
                    ? new AckStep(Receipt.Read(ref from))
                    : new TopicStep(from.Text(), TopicMessage.Read(ref from));
                continue;
            }

            (string host, bool isMandatory) = (from.Name(), from.Bool());
            ReadOnlySpan<byte> message = from.Bytes();
            if (kind > PublishWithTerms || !Message.TryParse(message, out _)) { return null; }
            int end = bytes.Length - from.Remaining;
            steps[i] = new PublishStep(host, isMandatory, bytes[(end - message.Length)..end])
            {
                Terms = kind == PublishWithTerms ? SendTerms.Read(ref from) : null,
            };
        }

        return from.AtEnd ? new(caller, [.. steps]) : null;
    }
}
