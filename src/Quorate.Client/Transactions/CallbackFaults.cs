namespace Quorate.Client;

/// <summary>
/// Concurrent tasks of one callback have used the same data in a way that could lose a write. The transaction commits
/// nothing, even if the callback catches the exception.
/// </summary>
public sealed class ConcurrentUseException : InvalidOperationException
{
    internal ConcurrentUseException(string keyspace, object? key)
        : base(
            $"Concurrent tasks of the callback use {(key is null ? "the same keys" : $"'{key}'")} in the keyspace "
            + $"'{keyspace}', and one of them writes, so an update could be lost. Nothing was written. Run them one "
            + "after the other, and let each await its own read before it writes.")
    {
    }
}

/// <summary>
/// A callback or a handler has started another transaction or a consumer. Neither transaction commits, even if the
/// callback catches the exception.
/// </summary>
public sealed class NestedTransactionException : InvalidOperationException
{
    internal NestedTransactionException()
        : base(
            "A transaction or a consumer was started inside the callback of a transaction. It would commit in every "
            + "run of that callback, and also after an abort. Pass the callback's QuorateTransaction on, or set the "
            + "option Independent if that is intended.")
    {
    }
}
