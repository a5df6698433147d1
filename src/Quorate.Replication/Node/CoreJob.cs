using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A job that calls <see cref="NodeJob.Run"/> on a job thread, and then <see cref="Finished"/> on the loop.
/// </summary>
internal abstract class CoreJob : NodeJob
{
    public abstract void Finished(Exception? failure);
}

/// <summary>A job made of two delegates: the file I/O for a job thread, and its completion for the loop.</summary>
internal sealed class FileJob(string name, Action run, Action<Exception?> finished) : CoreJob
{
    public override string Name => name;

    public override void Run() => run();

    public override void Finished(Exception? failure) => finished(failure);

    /// <summary>True for a transient disk error. Any other failure means a bug, corruption or a failed disk.</summary>
    public static bool IsTransient(Exception? failure) => failure is DiskException { Fault: DiskFault.Full or DiskFault.TooManyFiles or DiskFault.InUse };
}
