using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// A background job whose <see cref="NodeJob.Run"/> is called on a job thread, and whose <see cref="Finished"/> is then
/// called on the event loop.
/// </summary>
internal abstract class CoreJob : NodeJob
{
    public abstract void Finished(Exception? failure);
}

/// <summary>
/// A job made of two delegates: the file I/O, which runs on a job thread, and the completion callback, which runs on
/// the event loop.
/// </summary>
internal sealed class FileJob(string name, Action run, Action<Exception?> finished) : CoreJob
{
    public override string Name => name;

    public override void Run() => run();

    public override void Finished(Exception? failure) => finished(failure);

    /// <summary>True for a transient disk error. Any other failure means a bug, corruption or a failed disk.</summary>
    public static bool IsTransient(Exception? failure) => failure is DiskException { Fault: DiskFault.Full or DiskFault.TooManyFiles or DiskFault.InUse };
}
