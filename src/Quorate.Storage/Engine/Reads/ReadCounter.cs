namespace Quorate.Storage.Engine;

/// <summary>Counts the rows that engines read, for tests. It is not thread-safe.</summary>
internal sealed class ReadCounter
{
    /// <summary>The lookups of keys, the moves of cursors, and the deleted rows that cursors have skipped.</summary>
    public long Rows { get; private set; }

    public void Add(int rows) => Rows += rows;
}
