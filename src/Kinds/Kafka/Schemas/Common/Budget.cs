using System.Runtime.CompilerServices;

namespace Quorate.Kafka.Schemas;

/// <summary>
/// Bounds the time, memory and stack of one operation. It counts steps, so the load of a member changes no answer.
/// </summary>
internal sealed class Budget(string subject, SchemaMemory? memory = null, int maxDepth = Budget.MaxDepth)
{
    public const int MaxLength = 1 << 20;
    public const int MaxDepth = 200;

    /// <summary>The steps that an object with a few collections costs.</summary>
    public const int ObjectSteps = 20;

    private const int StepBytes = 16;

    private long _steps = 3_000_000;
    private int _depth;

    public static void CheckLength(int length)
    {
        if (length > MaxLength) { throw new SchemaException($"The schema is longer than {MaxLength} characters."); }
    }

    public void Spend(long steps = 1)
    {
        if ((_steps -= steps) < 0 || memory?.TryTake(steps * StepBytes) == false)
        {
            throw new SchemaException($"The {subject} is too large or too complex.");
        }
    }

    /// <summary>Pays for building, hashing or comparing a string, and returns it.</summary>
    public string Pay(string text)
    {
        Spend(1 + (text.Length / 8));
        return text;
    }

    /// <summary>Counts one level of recursion until the result is disposed.</summary>
    public Level Enter()
    {
        Spend();
        return ++_depth <= maxDepth && RuntimeHelpers.TryEnsureSufficientExecutionStack()
            ? new(this)
            : throw new SchemaException($"The {subject} is nested too deeply.");
    }

    public readonly struct Level(Budget budget) : IDisposable
    {
        public void Dispose() => budget._depth--;
    }
}
