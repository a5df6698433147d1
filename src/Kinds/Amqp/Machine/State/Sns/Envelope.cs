using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Writes the JSON of a notification. The runtime's escaping may change, and replicas must agree.</summary>
internal static class Envelope
{
    /// <summary>Returns the body for queues without raw delivery. Its length does not depend on the number.</summary>
    public static ByteWriter Of(SnsTopic topic, TopicMessage message, long time, long number)
    {
        var to = new ByteWriter(message.Body.Length + 512);
        to.Raw("{\"Type\":\"Notification\""u8);
        Add("MessageId", TopicMessage.IdOf(time, number));
        if (topic.IsFifo) { Add("SequenceNumber", SqsIds.SequenceNumber(number)); }
        Add("TopicArn", message.Arn.Length > 0 ? message.Arn : topic[SnsTopic.Arn]);
        if (message.Subject.Length > 0) { Add("Subject", message.Subject); }
        Quote(to, ",\"Message\":", message.Body.Span);
        Add("Timestamp", Timestamp(time));
        foreach ((int index, (string name, string type, byte[] value)) in message.Fields.Index())
        {
            Quote(to, index == 0 ? ",\"MessageAttributes\":{" : "},", Encoding.UTF8.GetBytes(name));
            Quote(to, ":{\"Type\":", Encoding.UTF8.GetBytes(type));
            Add("Value", type is ['B', ..] ? Convert.ToBase64String(value) : Encoding.UTF8.GetString(value));
        }

        to.Raw(message.Fields.Count > 0 ? "}}}"u8 : "}"u8);
        return to;

        void Add(string key, string text) => Quote(to, $",\"{key}\":", Encoding.UTF8.GetBytes(text));
    }

    private static string Timestamp(long time)
    {
        const int DaysBefore1970 = 719_162;
        (long days, long rest) = Math.DivRem(Math.Max(0, time), TimeSpan.MillisecondsPerDay);
        var date = DateOnly.FromDayNumber((int)Math.Min(DaysBefore1970 + days, DateOnly.MaxValue.DayNumber));
        return $"{date:O}T{rest / 3_600_000:D2}:{rest / 60_000 % 60:D2}:{rest / 1000 % 60:D2}.{rest % 1000:D3}Z";
    }

    private static void Quote(ByteWriter to, string before, ReadOnlySpan<byte> text)
    {
        to.Raw(Encoding.ASCII.GetBytes(before + '"'));
        for (int i = 0; i < text.Length; i++)
        {
            byte next = text[i];
            if (next >= ' ' && next is not ((byte)'"' or (byte)'\\' or 0xEF)) { to.U8(next); }
            else if ("\"\\\n\r\t"u8.IndexOf(next) is >= 0 and int known) { to.Raw([(byte)'\\', "\"\\nrt"u8[known]]); }
            else if (next < ' ') { to.Raw(Encoding.ASCII.GetBytes($"\\u{next:x4}")); }
            else if (text[i..] is [_, 0xBF, >= 0xBE and var last, ..]) // SQS cannot carry these two characters.
            {
                to.Raw(last == 0xBE ? "\\ufffe"u8 : "\\uffff"u8);
                i += 2;
            }
            else { to.U8(next); }
        }

        to.U8((byte)'"');
    }
}
