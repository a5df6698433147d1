using Quorate.Core;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>
/// A batch that skips sequence numbers after a restore, a recovery or the deletion of a topic. Either the batches
/// before it are lost, or it has overtaken them. A client retries its oldest unanswered batch first, so the gap is real
/// only if no earlier batch arrives while the client keeps retrying.
/// </summary>
/// <param name="Epoch">The producer's epoch.</param>
/// <param name="Sequence">The lowest sequence number that the producer is sending.</param>
/// <param name="FirstAt">When that batch first arrived, by the shard's clock.</param>
/// <param name="LastAt">When it last arrived.</param>
/// <param name="Attempts">How often it has arrived.</param>
internal sealed record SequenceGap(short Epoch, int Sequence, long FirstAt, long LastAt, int Attempts)
{
    /// <summary>The answer while a gap is in doubt. Clients retry after it, and keep their sequence numbers.</summary>
    public const StreamError Error = StreamError.NotEnoughReplicas;

    private const long WaitMilliseconds = 5000;
    private const int MinAttempts = 3;

    /// <summary>Returns the gap after another batch has arrived.</summary>
    public static SequenceGap After(SequenceGap? known, in BatchHeader batch, long clock)
    {
        if (known is not null && known.Is(batch))
        {
            return known with { LastAt = clock, Attempts = Math.Min(known.Attempts + 1, MinAttempts) };
        }

        // A batch that is no longer retried was a delayed copy, or its client has given it up.
        bool isLowest = known is null || clock - known.LastAt >= WaitMilliseconds || batch.Epoch > known.Epoch
            || (batch.Epoch == known.Epoch && ProducerState.IsBefore(batch.FirstSequence, known.Sequence));
        return isLowest ? new(batch.Epoch, batch.FirstSequence, clock, clock, Attempts: 1) : known!;
    }

    /// <summary>Reads it from the end of its producer's row.</summary>
    public static SequenceGap Read(ref ByteReader from) =>
        new(from.VarInt16(), from.VarInt32(), from.VarInt(), from.VarInt(), from.VarInt32());

    /// <summary>True if the producer may continue with this batch.</summary>
    public bool Admits(in BatchHeader batch) =>
        Is(batch) && Attempts >= MinAttempts && LastAt - FirstAt >= WaitMilliseconds;

    /// <summary>Writes it.</summary>
    public void Write(ByteWriter to)
    {
        to.VarInt(Epoch);
        to.VarInt(Sequence);
        to.VarInt(FirstAt);
        to.VarInt(LastAt);
        to.VarInt(Attempts);
    }

    private bool Is(in BatchHeader batch) => (batch.Epoch, batch.FirstSequence) == (Epoch, Sequence);
}
