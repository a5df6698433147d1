using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Counts the work and the memory of a command that computes much from few rows. A unit of work is one parsed byte.
/// The command must not write before its last call, since every call may throw a <see cref="CommandLimitException"/>.
/// </summary>
/// <param name="data">The command's dataset; null outside a command, where only the work is limited.</param>
internal sealed class WorkBudget(Dataset? data)
{
    private const long MaxWork = 512L * 1024 * 1024;
    private const int WorkPerStep = 32;
    private const int SkippedBytesPerUnit = 4;
    private const int WorkPerPacerUnit = 256;

    private long _work;

    /// <summary>True if JSON commands find a member without the others, and count copied bytes as cheap.</summary>
    public bool SkipsText { get; } = data?.Level >= FeatureLevel.JsonPages;

    /// <summary>Counts bytes that are copied or skipped, and not parsed.</summary>
    public void Skip(long bytes) => Spend(SkipsText ? bytes / SkippedBytesPerUnit : bytes);

    /// <summary>Counts work.</summary>
    public void Spend(long work)
    {
        long before = _work;
        _work += work;
        if (_work > MaxWork)
        {
            throw new CommandLimitException("ERR the command needs too much work: split it, or simplify its path");
        }

        if (data is null) { return; }
        data.Cost += work;
        data.Pacer?.Spend((_work / WorkPerPacerUnit) - (before / WorkPerPacerUnit));
    }

    /// <summary>Counts small operations, such as the visit of a value or the test of a bit.</summary>
    public void Step(long count = 1) => Spend(count * WorkPerStep);

    /// <summary>Counts memory until the command ends or calls <see cref="Release"/>.</summary>
    public void Take(long bytes) => data?.Memory.Take(bytes);

    /// <summary>Stops counting memory.</summary>
    public void Release(long bytes) => data?.Memory.Working -= bytes;

    /// <summary>Returns a buffer whose growth is counted.</summary>
    public ByteWriter NewBuffer(int capacity = 16)
    {
        Take(capacity + CommandMemory.ElementOverhead);
        return new ByteWriter(capacity) { BeforeGrowth = size => Take(size) };
    }

    /// <summary>Returns such a buffer in an array of the caller, if that has exactly this capacity.</summary>
    public ByteWriter NewBuffer(int capacity, byte[] array)
    {
        if (array.Length != capacity) { return NewBuffer(capacity); }
        Take(capacity + CommandMemory.ElementOverhead);
        return new ByteWriter(array) { BeforeGrowth = size => Take(size) };
    }
}
