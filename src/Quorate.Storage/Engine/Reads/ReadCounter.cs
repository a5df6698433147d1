namespace Quorate.Storage.Engine;

/// <summary>Counts the rows that engines read, for tests. It is not thread-safe.</summary>
internal sealed class ReadCounter
{
    /// <summary>The total number of key lookups, cursor moves, and deleted rows that cursors have skipped.</summary>
    public long Rows { get; private set; }

    public void Add(int rows) => Rows += rows;
}
