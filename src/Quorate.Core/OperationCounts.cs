namespace Quorate.Core;

/// <summary>
/// Counts a state machine's operations on this replica since the process started. The counts are for monitoring, and
/// are not replicated state.
/// </summary>
/// <param name="Puts">Keys written, including those in transactions.</param>
/// <param name="Deletes">Requested deletions of a key or a range, plus keys deleted with their lease.</param>
/// <param name="Ranges">Reads that go through the log, as part of a transaction that may write.</param>
/// <param name="Transactions">Commands that contain more than one put, delete or range read.</param>
public readonly record struct OperationCounts(long Puts, long Deletes, long Ranges, long Transactions);
