using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>A transactional id: which producer may use it, and what it has under way.</summary>
public sealed record Transaction
{
    /// <summary>The producer.</summary>
    public long Producer { get; init; }

    /// <summary>Grows with each program that takes the id over, so that the one before is refused.</summary>
    public short Epoch { get; init; }

    /// <summary>Who has asked for <see cref="Epoch"/> by naming itself: it may ask again, as it may not have heard the answer. -1 and -1: nobody.</summary>
    public (long Producer, short Epoch) Before { get; init; } = (-1, -1);

    /// <summary>Milliseconds that a transaction may take.</summary>
    public long Patience { get; init; }

    /// <summary>How far it is.</summary>
    public TransactionState State { get; init; }

    /// <summary>How many transactions were begun under this id: tells one from the next.</summary>
    public long Turn { get; init; }

    /// <summary>
    /// The last one of this epoch that was aborted, or has set an offset back; 0: there was none. Only requests that are older can tell offsets further than those that hold: see
    /// <see cref="StageOffsets"/>.
    /// </summary>
    public long LastUndone { get; init; }

    /// <summary>When the last one was begun, by the shard's clock.</summary>
    public long BegunAt { get; init; }

    /// <summary>The same in milliseconds since 1970, for people.</summary>
    public long BegunTime { get; init; }

    /// <summary>When the id was used last, by the shard's clock.</summary>
    public long SeenAt { get; init; }

    /// <summary>When it is looked at next: earlier lines of the agenda are there no more, and later ones mean nothing.</summary>
    internal long LookAt { get; init; }

    /// <summary>Where the open transaction may write.</summary>
    public ImmutableArray<TransactionPartition> Partitions { get; init; } = [];

    /// <summary>The consumer groups whose offsets it may move.</summary>
    public ImmutableArray<string> Groups { get; init; } = [];

    /// <summary>In a sharded keyspace, the ended transaction whose markers some partitions may still lack.</summary>
    public TransactionTurn? Markers { get; init; }

    /// <summary>The name that Kafka has for its state.</summary>
    public string StateName => Markers is null ? State.ToString() : Markers.Commits ? "PrepareCommit" : "PrepareAbort";

    /// <summary>Reads it from its row.</summary>
    public static Transaction Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        var transaction = new Transaction
        {
            Producer = reader.VarInt(),
            Epoch = (short)reader.VarInt(),
            Before = (reader.VarInt(), (short)reader.VarInt()),
            Patience = reader.VarInt(),
            State = (TransactionState)reader.U8(),
            Turn = reader.VarInt(),
            LastUndone = reader.VarInt(),
            BegunAt = reader.VarInt(),
            BegunTime = reader.VarInt(),
            SeenAt = reader.VarInt(),
            LookAt = reader.VarInt(),
        };
        var partitions = ImmutableArray.CreateBuilder<TransactionPartition>(reader.ReadCount(reader.Remaining));
        for (int left = partitions.Capacity; left > 0; left--) { partitions.Add(new(reader.Text(), (int)reader.VarUInt(), (uint)reader.VarUInt())); }
        var groups = ImmutableArray.CreateBuilder<string>(reader.ReadCount(reader.Remaining));
        for (int left = groups.Capacity; left > 0; left--) { groups.Add(reader.Text()); }
        return transaction with
        {
            Partitions = partitions.MoveToImmutable(),
            Groups = groups.MoveToImmutable(),
            Markers = reader.Remaining > 0 ? TransactionTurn.Read(ref reader) : null,
        };
    }

    /// <summary>Writes it as its row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarInt(Producer);
        to.VarInt(Epoch);
        to.VarInt(Before.Producer);
        to.VarInt(Before.Epoch);
        to.VarInt(Patience);
        to.U8((byte)State);
        to.VarInt(Turn);
        to.VarInt(LastUndone);
        to.VarInt(BegunAt);
        to.VarInt(BegunTime);
        to.VarInt(SeenAt);
        to.VarInt(LookAt);
        to.VarUInt((ulong)Partitions.Length);
        foreach (TransactionPartition partition in Partitions)
        {
            to.Text(partition.Topic);
            to.VarUInt((ulong)partition.Place);
            to.VarUInt(partition.Number);
        }

        to.VarUInt((ulong)Groups.Length);
        foreach (string group in Groups) { to.Text(group); }
        Markers?.Write(to);
    }
}

/// <summary>How far a transactional id is with its last transaction.</summary>
public enum TransactionState : byte
{
    /// <summary>None was begun since a producer took the id.</summary>
    Empty,

    /// <summary>One is open.</summary>
    Ongoing,

    /// <summary>The last one was committed.</summary>
    CompleteCommit,

    /// <summary>The last one was aborted.</summary>
    CompleteAbort,
}

/// <summary>A partition that a transaction may write to.</summary>
/// <param name="Topic">Its topic's name.</param>
/// <param name="Place">Its place there, from 0.</param>
/// <param name="Number">Its number: another topic of the same name has others.</param>
public readonly record struct TransactionPartition(string Topic, int Place, uint Number);
