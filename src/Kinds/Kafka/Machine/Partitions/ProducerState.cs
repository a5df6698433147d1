using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>What is known of an idempotent producer in a partition: its last batches, by which a repeated one is told from a new one. src: ProducerStateEntry, ProducerAppendInfo.</summary>
internal sealed class ProducerState
{
    /// <summary>On the agenda: partition u32, producer u64.</summary>
    public const byte AgendaKind = 1;

    private const int MostBatches = 5; // As many as clients have on their way at once.
    private const long LongestSilence = 24 * 60 * 60 * 1000; // Then it is forgotten.

    private readonly List<SentBatch> _batches = [];
    private long _seenAt; // By the shard's clock.

    /// <summary>Grows when the producer begins anew.</summary>
    public short Epoch { get; private set; } = -1;

    /// <summary>Whether it may write as a part of its open transaction: only where it has said before that it will. A batch that comes too late would else open one that nobody ends.</summary>
    public bool IsInTransaction { get; private set; }

    /// <summary>In a sharded keyspace, its last transaction that was opened here; 0 if none was.</summary>
    public long OpenedTurn { get; set; }

    /// <summary>In a sharded keyspace, its last transaction that has ended here; 0 if none has.</summary>
    public long EndedTurn { get; private set; }

    /// <summary>Where the open transaction began here; null if it has written nothing.</summary>
    public long? FirstOpen { get; private set; }

    /// <summary>The time of its last batch, in milliseconds since 1970; -1 if there was none.</summary>
    public long LastTime { get; private set; } = -1;

    /// <summary>The last number that it gave a record; -1 if there was none.</summary>
    public int LastSequence => _batches.Count == 0 ? -1 : _batches[^1].Last;

    /// <summary>The batch with which it is trying to continue after a restore or a recovery; null if none.</summary>
    public SequenceGap? Gap { get; private set; }

    /// <summary>Whether it has to be written.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Reads the state of a producer in a partition; null if it is not known there.</summary>
    public static ProducerState? Find(IStoreReader store, Partition partition, long producer)
    {
        if (partition.Producers.TryGetValue(producer, out ProducerState? known)) { return known; }
        if (!store.TryGet(StreamRows.Producer(partition.Number, producer), out ReadOnlySpan<byte> value)) { return null; }
        known = Read(value);
        partition.Producers[producer] = known;
        return known;
    }

    /// <summary>The same; a new one if it is not known there.</summary>
    public static ProducerState FindOrAdd(StreamState state, Partition partition, long producer)
    {
        if (Find(state.Store, partition, producer) is { } known) { return known; }
        known = new ProducerState();
        partition.Producers[producer] = known;
        Watch(state, partition.Number, producer);
        return known;
    }

    /// <summary>Judges a batch that is about to be appended.</summary>
    /// <param name="known">What is known of its producer here; null: nothing.</param>
    /// <param name="batch">The batch.</param>
    /// <param name="head">Tells whether the producer may have been forgotten.</param>
    /// <param name="stored">The first offset it got when it came before; -1 if it did not.</param>
    public static StreamError Judge(ProducerState? known, in BatchHeader batch, StreamHead head, out long stored)
    {
        stored = -1;
        if (batch.Epoch < known?.Epoch) { return StreamError.InvalidProducerEpoch; }
        bool isSameEpoch = batch.Epoch == known?.Epoch;
        if (isSameEpoch && known!.Find(batch) is { } sent)
        {
            stored = sent.Offset;
            return StreamError.None;
        }

        // One that was stored, and answered by "timed out", may come again when others have overtaken it. With fewer than are remembered nothing was forgotten: then it was itself
        // overtaken, by the second batch of who may begin with any number, and is not there.
        if (isSameEpoch && known!._batches.Count == MostBatches && IsBefore(batch.LastSequence, known._batches[0].First)) { return StreamError.DuplicateSequenceNumber; }
        bool isInTransaction = isSameEpoch && known!.IsInTransaction;
        if (isInTransaction != ((batch.Attributes & BatchAttributes.Transactional) != 0)) { return StreamError.InvalidTransactionState; }
        bool isNext = isSameEpoch && known!._batches.Count > 0 ? batch.FirstSequence == BatchHeader.SequenceAfter(known.LastSequence)
            : batch.FirstSequence == 0 || ((known is null || isSameEpoch) && MayGoOn(batch.Producer, head));
        return isNext ? StreamError.None : StreamError.OutOfOrderSequenceNumber;
    }

    /// <summary>Revises the verdict of <see cref="Judge"/> on a new batch, if earlier ones may be lost.</summary>
    public static StreamError JudgeAfterLoss(
        StreamState state, Partition partition, ProducerState? known, in BatchHeader batch, StreamError judged)
    {
        if (state.Level < (state.HistoryLostAt is null ? FeatureLevel.EarlyBatches : FeatureLevel.SequenceGaps)
            || judged is not (StreamError.None or StreamError.OutOfOrderSequenceNumber)
            || (batch.Attributes & BatchAttributes.Transactional) != 0)
        {
            return judged;
        }

        bool hasBatches = known is { _batches.Count: > 0 };
        bool followsLoss = state.HistoryLostAt is { } lostAt && state.Clock - lostAt < LongestSilence
            && !(hasBatches && known!._seenAt > lostAt)
            && batch.Producer <= Math.Max(state.Head.LastForgottenProducer, state.Epoch.FirstId);

        // The earlier batches went to a deleted topic, or they were refused because this one did not exist yet.
        bool isNewHere = state.Level >= FeatureLevel.EarlyBatches && known is null && !partition.HasForgotten
            && batch.Producer <= state.Head.LastForgottenProducer;
        if (known?.Gap is null && !followsLoss && !isNewHere) { return judged; }
        bool skips = hasBatches && batch.Epoch == known!.Epoch
            ? IsBefore(BatchHeader.SequenceAfter(known.LastSequence), batch.FirstSequence)
            : batch.FirstSequence != 0;
        if (!skips && known?.Gap is null) { return judged; }
        known ??= FindOrAdd(state, partition, batch.Producer);
        known.Gap = skips ? SequenceGap.After(known.Gap, batch, state.Clock) : null;
        known.IsChanged = true;
        state.Partitions.Change(partition);
        return known.Gap is not { } gap ? judged : gap.Admits(batch) ? StreamError.None : SequenceGap.Error;
    }

    /// <summary>Compares sequence numbers. They wrap around, so half of all numbers lie before any one.</summary>
    public static bool IsBefore(int sequence, int other) =>
        sequence != other && unchecked(((uint)other - (uint)sequence) & int.MaxValue) < int.MaxValue / 2;

    // Who may have been forgotten begins with any number: refusing it would stop it for good (github.com/redpanda-data/redpanda/issues/22687). All others begin with 0:
    // else the second of their batches could come in before the first, which would never be taken then.
    private static bool MayGoOn(long producer, StreamHead head) => producer <= head.LastForgottenProducer || producer > head.LastProducer;

    /// <summary>A batch of it was appended.</summary>
    public void Note(in BatchHeader batch, long offset, long clock)
    {
        if (batch.Epoch != Epoch) { _batches.Clear(); }
        Epoch = batch.Epoch;
        Gap = null;
        LastTime = batch.GreatestTime;
        if (IsInTransaction) { FirstOpen ??= offset; }
        if (_batches.Count == MostBatches) { _batches.RemoveAt(0); }
        _batches.Add(new SentBatch(batch.FirstSequence, batch.LastSequence, offset));
        _seenAt = clock;
        IsChanged = true;
    }

    /// <summary>It may write as a part of its transaction.</summary>
    public void Join(short epoch)
    {
        Enter(epoch);
        IsInTransaction = true;
    }

    /// <summary>Its transaction has ended.</summary>
    /// <param name="epoch">The least that it must have from now on.</param>
    public void Leave(short epoch)
    {
        Enter(epoch);
        IsInTransaction = false;
        FirstOpen = null;
    }

    /// <summary>Records the end of a transaction in a sharded keyspace, so that it is never opened again.</summary>
    public void EndTurn(long turn, short epoch, long clock)
    {
        Leave(epoch);
        (EndedTurn, _seenAt) = (turn, clock);
    }

    private void Enter(short epoch)
    {
        if (epoch > Epoch) { _batches.Clear(); }
        Epoch = Math.Max(Epoch, epoch);
        IsChanged = true;
    }

    private SentBatch? Find(in BatchHeader batch)
    {
        foreach (SentBatch sent in _batches)
        {
            if (sent.First == batch.FirstSequence && sent.Last == batch.LastSequence) { return sent; }
        }

        return null;
    }

    /// <summary>Puts on the agenda that a producer may be forgotten some day.</summary>
    public static void Watch(StreamState state, uint partition, long producer, long after = LongestSilence)
    {
        Span<byte> rest = stackalloc byte[12];
        BinaryPrimitives.WriteUInt32BigEndian(rest, partition);
        BinaryPrimitives.WriteInt64BigEndian(rest[4..], producer);
        state.Later(after, AgendaKind, rest);
    }

    /// <summary>Forgets it if it has been silent for long.</summary>
    public static void Look(ReadOnlySpan<byte> rest, StreamState state)
    {
        uint number = state.Conversion.Current(state.Store, BinaryPrimitives.ReadUInt32BigEndian(rest));
        long id = BinaryPrimitives.ReadInt64BigEndian(rest[4..]);
        if (!state.Holds(number)) { return; }
        Partition partition = state.Partitions.Of(state.Store, number);
        if (Find(state.Store, partition, id) is not { } producer) { return; }
        long left = producer._seenAt + LongestSilence - state.Clock;
        if (left > 0 || producer.IsInTransaction)
        {
            Watch(state, number, id, left > 0 ? left : LongestSilence);
            return;
        }

        state.Head.LastForgottenProducer = Math.Max(state.Head.LastForgottenProducer, id);
        state.IsHeadChanged = true;
        if (state.Level >= FeatureLevel.EarlyBatches && !partition.HasForgotten)
        {
            partition.HasForgotten = true;
            state.Partitions.Change(partition);
        }

        partition.Producers.Remove(id);
        state.Store.Delete(StreamRows.Producer(number, id));
    }

    /// <summary>Writes its row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarInt(Epoch);
        to.VarUInt((ulong)_seenAt);
        to.Bool(IsInTransaction);
        to.VarInt(FirstOpen ?? -1);
        to.VarInt(LastTime);
        to.VarUInt((ulong)_batches.Count);
        foreach (SentBatch sent in _batches)
        {
            to.VarUInt((ulong)sent.First);
            to.VarUInt((ulong)sent.Last);
            to.VarUInt((ulong)sent.Offset);
        }

        if (OpenedTurn == 0 && EndedTurn == 0 && Gap is null) { return; }
        to.VarInt(OpenedTurn);
        to.VarInt(EndedTurn);
        Gap?.Write(to);
    }

    /// <summary>Reads it from its row.</summary>
    public static ProducerState Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        var producer = new ProducerState
        {
            Epoch = (short)reader.VarInt(),
            _seenAt = (long)reader.VarUInt(),
            IsInTransaction = reader.Bool(),
            FirstOpen = reader.VarInt() is >= 0 and long first ? first : null,
            LastTime = reader.VarInt(),
        };
        for (int left = reader.ReadCount(MostBatches); left > 0; left--) { producer._batches.Add(new((int)reader.VarUInt(), (int)reader.VarUInt(), (long)reader.VarUInt())); }
        if (reader.Remaining > 0) { (producer.OpenedTurn, producer.EndedTurn) = (reader.VarInt(), reader.VarInt()); }
        if (reader.Remaining > 0) { producer.Gap = SequenceGap.Read(ref reader); }
        return producer;
    }

    private readonly record struct SentBatch(int First, int Last, long Offset);
}
