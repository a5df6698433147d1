using Quorate.Replication;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Door.Chunks;

/// <summary>Reads the next bytes of an upload into a buffer. It returns 0 only at the end.</summary>
internal delegate ValueTask<int> BodySource(Memory<byte> buffer);

/// <summary>Takes the next verified bytes of a download. They are valid until the task completes.</summary>
internal delegate ValueTask BodySink(ReadOnlyMemory<byte> bytes);

/// <summary>Moves the bytes of bodies to and from the volumes of one keyspace. Thread-safe.</summary>
internal interface IBodyStore
{
    /// <summary>Stores a body durably. The caller then offers it to the index, in one command only.</summary>
    /// <remarks>Without a length, the body ends with its source.</remarks>
    /// <exception cref="BodyStoreException">No volume took a chunk.</exception>
    ValueTask<StoredBody> WriteAsync(BodyId id, long? length, BodySource source, CancellationToken stop);

    /// <summary>Reads a range of a body.</summary>
    /// <exception cref="BodyStoreException">No replica could supply a part of the range.</exception>
    ValueTask ReadAsync(StoredBody body, long offset, long length, BodySink sink, CancellationToken stop);

    /// <summary>Starts to drop a body that was never offered to the index, and never will be.</summary>
    void Abandon(StoredBody body);
}

/// <summary>The volumes cannot serve a request now.</summary>
/// <param name="outcome">The reason, as for a command.</param>
/// <param name="message">The text for the client.</param>
internal sealed class BodyStoreException(RequestOutcome outcome, string message) : Exception(message)
{
    /// <summary>The reason, as for a command.</summary>
    public RequestOutcome Outcome => outcome;
}
