using System.Text;
using Quorate.Amqp.Door.Sqs;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Amqp.Door.Transactions;

/// <summary>Moves a received message to its dead letters, by a transaction that also acknowledges it.</summary>
internal static class QueueRejection
{
    private const string Suffix = ".dead-letters";

    /// <summary>Returns the name of the queue or the exchange that has got the message.</summary>
    public static async Task<string> RunAsync(QueueCall queue, Receipt receipt)
    {
        string reason = queue.Call.Request.Reason;
        (string Exchange, string? Key) target;
        ReadOnlyMemory<byte> letter;
        bool isMissing;
        using (IReadView view = await queue.ViewAsync(ReadLevel.Linearizable).ConfigureAwait(false))
        {
            QueueDefinition source = queue.Find(view);
            Entry entry = Delivered(view, source, receipt) ?? throw MessageException.Stale();
            await queue.Call.ReserveAsync(1, QueueSource.SizeOf(view, entry)).ConfigureAwait(false);
            target = TargetOf(source);
            letter = LetterOf(view, entry, source, target, reason, queue.Keyspace.Node.AgreedTime);
            isMissing = target.Exchange.Length == 0 && QueueQueries.Queue(view, queue.Host, target.Key!) is null;
        }

        if (isMissing)
        {
            await queue.RunAsync(batch => batch.DeclareQueue(target.Key!, Traits.Durable)).ConfigureAwait(false);
        }

        var part = new QueuePart(
            queue.Caller, [new AckStep(receipt), new PublishStep(queue.Host, IsMandatory: true, letter)]);
        var plan = new ShardPlan(
            new(queue.Call.Sender.Keyspace.Shard, part.Encode()) { Rank = PartRank.Decides }, [], [0, 1]);
        return !await queue.Call.CommitAsync(_ => [plan]).ConfigureAwait(false) ? throw MessageException.Stale()
            : target.Exchange.Length > 0 ? target.Exchange
            : target.Key!;
    }

    // A receipt outlives its visibility timeout until the message is received again.
    private static Entry? Delivered(IReadView view, QueueDefinition queue, Receipt receipt) =>
        receipt.Owner != queue.Id || receipt.Order < 0 ? null
        : QueueQueries.Taken(view, receipt) is { } taken ? taken
        : QueueQueries.Counts(view, queue.Id) is { } counts
            && QueueQueries.Ready(view, counts, after: receipt.Order - 1).FirstOrDefault() is var ready
            && ready.Receipt == receipt ? ready
        : null;

    // The default exchange would return a message to its own queue unless the settings name another one.
    private static (string Exchange, string? Key) TargetOf(QueueDefinition queue)
    {
        QueueSettings settings = queue.Settings();
        if (settings.DeadLetterExchange is { } exchange
            && (exchange.Length > 0 || (settings.DeadLetterKey is { Length: > 0 } key && key != queue.Name)))
        {
            return (exchange, settings.DeadLetterKey);
        }

        string name = queue.Name;
        while (Encoding.UTF8.GetByteCount(name) + Suffix.Length > QueueLimits.NameBytes)
        {
            name = name[..^(char.IsLowSurrogate(name[^1]) ? 2 : 1)];
        }

        return ("", name + Suffix);
    }

    // The header x-death lets a redrive return the message.
    private static ReadOnlyMemory<byte> LetterOf(
        IReadView view, Entry entry, QueueDefinition source, (string Exchange, string? Key) target, string reason,
        DateTimeOffset now)
    {
        if (!QueueQueries.TryReadMessage(view, entry.Message, out Message message)) { throw MessageException.Stale(); }
        Message letter = DeathHeaders.Add(message, source.Name, "rejected", now.ToUnixTimeMilliseconds());
        FieldTable headers = letter.Properties.Headers.Without("CC").Without("x-delay")
            .With("dead-letter-reason", FieldValue.Of(reason)).With("dead-letter-queue", FieldValue.Of(source.Name));
        var encoded = new ByteWriter();
        (letter with
        {
            Exchange = Encoding.UTF8.GetBytes(target.Exchange),
            RoutingKey = target.Key is null ? message.RoutingKey : Encoding.UTF8.GetBytes(target.Key),
            Properties = letter.Properties.With(headers),
            Notes = message.Notes.IsEmpty
                ? default
                : NotesOf(SqsMessage.Of(entry, message, source.Name), source.Name, reason),
        }).Write(encoded);
        return encoded.WrittenMemory;
    }

    // SQS shows the attributes in the notes of its own messages, and not their headers.
    private static ReadOnlySpan<byte> NotesOf(SqsMessage message, string queue, string reason)
    {
        foreach ((string name, string text) in new[] { ("dead-letter-reason", reason), ("dead-letter-queue", queue) })
        {
            var field = new MessageField(name, "String", Encoding.UTF8.GetBytes(text));
            message.Fields.RemoveAll(old => old.Name == name);
            if (field.ValueProblem() is null) { message.Fields.Add(field); }
        }

        ReadOnlyMemory<byte> encoded = message.Encode(queue, body: default);
        return Message.TryParse(encoded.Span, out Message parsed) ? parsed.Notes : default;
    }
}
