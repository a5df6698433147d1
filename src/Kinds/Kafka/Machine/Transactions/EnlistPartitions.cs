using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>
/// Says where a transaction is going to write, all or nothing; the first such command begins it. id | producer varint | epoch varint | partitions, count varuint, each topic and
/// place varint. Reply: <see cref="TransactionReply"/>, an error for each partition.
/// </summary>
public static class EnlistPartitions
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x31;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string id, long producer, short epoch, IReadOnlyCollection<(string Topic, int Place)> partitions)
    {
        to.U8(Number);
        to.Text(id);
        to.VarInt(producer);
        to.VarInt(epoch);
        to.VarUInt((ulong)partitions.Count);
        foreach ((string topic, int place) in partitions)
        {
            to.Text(topic);
            to.VarInt(place);
        }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        string id = command.Text();
        (long producer, short epoch) = (command.VarInt(), command.VarInt16());
        var wanted = new (string Topic, int Place)[command.ReadCount(command.Remaining)];
        for (int i = 0; i < wanted.Length; i++) { wanted[i] = (command.Text(), command.VarInt32()); }
        Transaction? transaction = TransactionBook.Find(state.Store, id);
        StreamError error = command.AtEnd ? TransactionBook.JudgeBegin(transaction, producer, epoch) : StreamError.InvalidRequest;
        var errors = new StreamError[wanted.Length];
        Array.Fill(errors, error);
        if (error == StreamError.None)
        {
            StreamError[] refusals = [.. wanted.Select(partition => state.Access.Judge(AclOperation.Write, AclResource.Topic, partition.Topic))];
            TransactionPartition?[] found = [.. wanted.Select(partition => Find(state, partition.Topic, partition.Place))];
            if (refusals.Any(static refusal => refusal != StreamError.None)) { errors = [.. refusals.Select(static refusal => refusal == StreamError.None ? StreamError.OperationNotAttempted : refusal)]; }
            else if (found.Any(static partition => partition is null)) { errors = [.. found.Select(static partition => partition is null ? StreamError.UnknownTopicOrPartition : StreamError.OperationNotAttempted)]; }
            else { transaction = Add(state, id, transaction!, found); }
        }

        TransactionReply.Write(reply, transaction, errors);
    }

    /// <summary>Begins a transaction, unless one is open.</summary>
    internal static Transaction Begin(StreamState state, Transaction transaction)
    {
        transaction = transaction with { SeenAt = state.Clock };
        return transaction.State == TransactionState.Ongoing
            ? transaction
            : transaction with { State = TransactionState.Ongoing, Turn = transaction.Turn + 1, BegunAt = state.Clock, BegunTime = state.Time };
    }

    private static Transaction Add(StreamState state, string id, Transaction transaction, IEnumerable<TransactionPartition?> wanted)
    {
        transaction = Begin(state, state.Conversion.Current(state.Store, transaction));
        TransactionPartition[] added = [.. wanted.Select(static partition => partition!.Value).Distinct().Except(transaction.Partitions)];
        foreach (TransactionPartition each in added.Where(each => state.Holds(each.Number)))
        {
            Partition partition = state.Partitions.Of(state.Store, each.Number);
            ProducerState.FindOrAdd(state, partition, transaction.Producer).Join(transaction.Epoch);
            state.Partitions.Change(partition);
        }

        transaction = transaction with { Partitions = [.. transaction.Partitions, .. added] };
        TransactionBook.Put(state, id, transaction);
        return transaction;
    }

    private static TransactionPartition? Find(StreamState state, string name, int place) =>
        TopicNames.IsLegal(name) && state.Topics.Find(state.Store, Encoding.ASCII.GetBytes(name)) is { } topic && place >= 0 && place < topic.Partitions.Length
            ? new(name, place, topic.Partitions[place])
            : null;
}
