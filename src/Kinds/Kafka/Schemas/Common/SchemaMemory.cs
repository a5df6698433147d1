namespace Quorate.Kafka.Schemas;

/// <summary>
/// Counts the memory that work on schemas takes besides their text, and ends the work at a limit. The length of a
/// schema does not predict it, because a long name is repeated in the path of everything below it.
/// </summary>
public sealed class SchemaMemory(long limit = SchemaMemory.MaxBytes)
{
    /// <summary>The limit for a schema with its references and its comparison.</summary>
    public const long MaxBytes = 64 << 20;

    /// <summary>An estimate that depends only on the schemas.</summary>
    public long Bytes { get; private set; }

    /// <summary>True if the limit has ended the work.</summary>
    public bool IsExceeded => Bytes > limit;

    internal bool TryTake(long bytes) => (Bytes += bytes) <= limit;

    /// <summary>Runs work whose objects are not kept.</summary>
    internal T Borrow<T>(Func<T> work)
    {
        long before = Bytes;
        T result = work();
        Bytes = before;
        return result;
    }
}
