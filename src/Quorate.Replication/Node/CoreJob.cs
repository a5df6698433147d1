using Quorate.Core;

namespace Quorate.Replication;

/// <summary>A job of a replica: <see cref="NodeJob.Run"/> elsewhere, then <see cref="Finished"/> on the loop.</summary>
internal abstract class CoreJob : NodeJob
{
    public abstract void Finished(Exception? failure);
}

/// <summary>Work on files given as two functions: one for any thread, one for the loop.</summary>
internal sealed class FileJob(string name, Action run, Action<Exception?> finished) : CoreJob
{
    public override string Name => name;

    public override void Run() => run();

    public override void Finished(Exception? failure) => finished(failure);

    /// <summary>What the disk may do to a job that the node survives; anything else is a bug or damage and stops it.</summary>
    public static bool IsSurvivable(Exception? failure) => failure is DiskException { Fault: DiskFault.Full or DiskFault.TooManyFiles or DiskFault.InUse };
}
