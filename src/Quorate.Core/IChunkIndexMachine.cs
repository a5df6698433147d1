namespace Quorate.Core;

/// <summary>A state machine whose commands name chunks in volumes, which reach a member apart from the log.</summary>
public interface IChunkIndexMachine : IStateMachine
{
    /// <summary>Appends the chunks that a command adds, in a form that the kind's door reads. Reads no state.</summary>
    void WriteChunks(ReadOnlySpan<byte> command, ByteWriter chunks);
}
