namespace Quorate.Core;

/// <summary>
/// A state machine that indexes chunks, which are the pieces of large values such as S3 objects. Chunks are stored as
/// files in separate shards (<see cref="KeyspaceVolume"/>) and are not sent through the log, so commands only refer to
/// them.
/// </summary>
public interface IChunkIndexMachine : IStateMachine
{
    /// <summary>
    /// Writes the references to the chunks that a command adds. The encoding is specific to the keyspace type, and only
    /// the protocol server of that type decodes it. This method reads no state.
    /// </summary>
    void WriteChunkReferences(ReadOnlySpan<byte> command, ByteWriter chunks);
}
