namespace Quorate.Checking.Checkers;

/// <summary>An append of one value to one list.</summary>
/// <param name="Txn">The transaction.</param>
/// <param name="List">The list.</param>
/// <param name="Value">The value, which is unique within the list.</param>
internal sealed record ListAppend(Transaction Txn, AppendList List, string Value)
{
    /// <summary>True if this is the transaction's last append to the list.</summary>
    public bool IsFinal { get; set; } = true;
}

/// <summary>A read of one list, excluding the reader's own earlier appends.</summary>
/// <param name="Txn">The transaction.</param>
/// <param name="List">The list.</param>
/// <param name="ObservedValues">The values that other transactions appended, in order.</param>
internal sealed record ListRead(Transaction Txn, AppendList List, string[] ObservedValues);

/// <summary>The appends and reads of one list.</summary>
internal sealed class AppendList
{
    public AppendList(string name) => Name = name;

    public string Name { get; }

    public Dictionary<string, ListAppend> Appends { get; } = [];

    public List<ListRead> Reads { get; } = [];

    /// <summary>All values that any read returned.</summary>
    public HashSet<string> ObservedValues { get; } = [];

    /// <summary>
    /// The version order, which is the order of the values in the longest read. Empty if the reads are inconsistent.
    /// </summary>
    public ListAppend[] VersionOrder { get; set; } = [];

    /// <summary>
    /// The committed appends that no read observed. They are ordered after all appends in <see cref="VersionOrder"/>.
    /// </summary>
    public List<ListAppend> UnobservedAppends { get; } = [];
}

/// <summary>One transaction, whose steps took effect atomically or not at all.</summary>
internal sealed class Transaction
{
    public Transaction(HistoryOperation source) => Source = source;

    public HistoryOperation Source { get; }

    /// <summary>
    /// The transaction's node in the dependency graph, or -1 if the transaction is not known to have committed.
    /// </summary>
    public int Node { get; set; } = -1;

    public List<ListAppend> Appends { get; } = [];

    public List<ListRead> Reads { get; } = [];

    /// <summary>The transaction's steps and their results, such as "append x 1, r y [2 3]".</summary>
    public string Label => AppendParser.LabelOf(Source);
}
