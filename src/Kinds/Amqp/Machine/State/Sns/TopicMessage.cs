using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>A message for an SNS topic. A text that it does not have is empty.</summary>
/// <param name="Body">Its text in UTF-8.</param>
/// <param name="Size">Its size as SNS counts it.</param>
public sealed record TopicMessage(ReadOnlyMemory<byte> Body, int Size)
{
    /// <summary>In the notes of a stored message, it precedes an id from which each queue derives its own.</summary>
    public const char SharedId = '*';

    /// <summary>Its attributes.</summary>
    public IReadOnlyList<(string Name, string Type, byte[] Value)> Fields { get; init; } = [];

    /// <summary>How many of the last attributes the server has added. Filter policies do not see those.</summary>
    public int AddedFields { get; init; }

    /// <summary>The attributes as AMQP consumers see them after a raw delivery.</summary>
    public FieldTable Headers { get; init; }

    /// <summary>The topic's ARN, as the publisher wrote it.</summary>
    public string Arn { get; init; } = "";

    /// <summary>Its subject.</summary>
    public string Subject { get; init; } = "";

    /// <summary>Its message group.</summary>
    public string Group { get; init; } = "";

    /// <summary>Its deduplication id.</summary>
    public string Deduplication { get; init; } = "";

    /// <summary>The user that has sent it.</summary>
    public string Sender { get; init; } = "";

    /// <summary>Its X-Ray trace header.</summary>
    public string Trace { get; init; } = "";

    /// <summary>Why SQS cannot carry it without an envelope.</summary>
    public string RawObjection { get; init; } = "";

    /// <summary>Returns the id of a published message.</summary>
    public static string IdOf(long time, long number) => SqsIds.TextOf(Hash(Rows.Key(0, time, number)));

    /// <summary>Returns the id of the copy that a queue got.</summary>
    public static UInt128 IdIn(string queue, string id) => Hash(Encoding.UTF8.GetBytes(id + queue));

    internal static TopicMessage Read(ref ByteReader from)
    {
        List<(string, string, byte[])> fields = [];
        while (from.Bool()) { fields.Add((from.Text(), from.Text(), from.Bytes().ToArray())); }
        return new(ByteArrays.Copy(from.Bytes()), from.VarInt32())
        {
            Fields = fields,
            AddedFields = from.VarInt32(),
            Headers = from.Table(),
            Arn = from.Text(),
            Subject = from.Text(),
            Group = Token(ref from),
            Deduplication = Token(ref from),
            Sender = from.Text(),
            Trace = from.Text(),
            RawObjection = from.Text(),
        };
    }

    internal void Write(ByteWriter to)
    {
        foreach ((string name, string type, byte[] value) in Fields)
        {
            to.Bool(true);
            to.Text(name);
            to.Text(type);
            to.Bytes(value);
        }

        to.Bool(false);
        to.Bytes(Body.Span);
        to.Numbers(Size, AddedFields);
        to.Table(Headers);
        string[] texts = [Arn, Subject, Group, Deduplication, Sender, Trace, RawObjection];
        foreach (string text in texts) { to.Text(text); }
    }

    /// <summary>Returns the message as queues store it, with the notes of a message from SQS.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="id">The result of <see cref="IdOf"/>.</param>
    /// <param name="origin">Its <see cref="TopicOrigin"/>, or empty.</param>
    /// <param name="envelope">The body of a notification; null for a raw delivery.</param>
    internal byte[] Encode(string topic, string id, string origin, ByteWriter? envelope)
    {
        var notes = new ByteWriter();
        foreach (string text in (string[])[SharedId + id + origin, Deduplication, Sender, Trace]) { notes.Text(text); }
        foreach ((string name, string type, byte[] value) in envelope is null ? Fields : [])
        {
            notes.Text(name);
            notes.Text(type);
            notes.Bytes(value);
        }

        MessageProperties properties = default(MessageProperties).With(MessageProperty.DeliveryMode, [2])
            .With(MessageProperty.MessageId, Encoding.UTF8.GetBytes(id));
        return new Message
        {
            Exchange = Encoding.ASCII.GetBytes(topic[..Math.Min(topic.Length, QueueLimits.NameBytes)]),
            Properties = envelope is null && !Headers.IsEmpty ? properties.With(Headers) : properties,
            Notes = notes.Written,
            Group = Group,
            Body = envelope is null ? Body.Span : envelope.Written,
        }.Encode();
    }

    private static string Token(ref ByteReader from) =>
        Encoding.ASCII.GetString(from.Raw(from.ReadCount(QueueLimits.NameBytes)));

    private static UInt128 Hash(byte[] bytes) => BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(bytes));
}
