namespace Quorate.Core;

/// <summary>A state machine whose commands refer to chunks in volumes. Chunks reach a member outside the log.</summary>
public interface IChunkIndexMachine : IStateMachine
{
    /// <summary>Appends the chunks that a command adds, in a form that the kind's door reads. Reads no state.</summary>
    void WriteChunks(ReadOnlySpan<byte> command, ByteWriter chunks);
}
