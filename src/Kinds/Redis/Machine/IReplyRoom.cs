namespace Quorate.Redis.Machine;

/// <summary>The memory that a door provides for the replies of a <see cref="StructureReader"/>.</summary>
public interface IReplyRoom
{
    /// <summary>The length up to which the replies may grow now.</summary>
    long Bytes { get; }

    /// <summary>The size of the largest reply that the door can provide room for.</summary>
    int MaxReplyBytes { get; }

    /// <summary>The most bytes of earlier replies that are copied to a larger buffer. More are sent first.</summary>
    int MaxMovedBytes => int.MaxValue;

    /// <summary>Raises <see cref="Bytes"/> to at least this length, if that needs no wait.</summary>
    bool TryGrow(long bytes);

    /// <summary>Takes memory for what a command collects before it replies, if that needs no wait.</summary>
    bool TryTakeScratch(long bytes);

    /// <summary>Takes the turn for commands that collect very much, if that needs no wait.</summary>
    bool TryTakeTurn();

    /// <summary>Returns that memory and the turn.</summary>
    void ReturnScratch();
}
