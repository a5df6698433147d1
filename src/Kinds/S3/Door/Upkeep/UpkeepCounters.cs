namespace Quorate.S3.Door.Upkeep;

/// <summary>What <see cref="UpkeepCounters"/> counts.</summary>
internal enum UpkeepCount
{
    DamagedFiles,
    RepairedFiles,
    RepairedBytes,
    ScrubbedBytes,
    DeletedFiles,
}

/// <summary>Counts the work of a member since its start. Thread-safe.</summary>
internal sealed class UpkeepCounters
{
    private readonly long[] _counts = new long[Enum.GetValues<UpkeepCount>().Length];

    public long this[UpkeepCount count] => Volatile.Read(ref _counts[(int)count]);

    public void Add(UpkeepCount count, long amount) => Interlocked.Add(ref _counts[(int)count], amount);
}
