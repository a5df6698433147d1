using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Background work of an engine, on immutable input. Any thread may call <see cref="Run"/>. The thread that owns the
/// engine then passes the job to <see cref="StorageEngine.Complete"/>.
/// </summary>
public abstract class EngineJob
{
    /// <summary>A name for logs, such as "flush", "compact 1 -> 2" or "manifest".</summary>
    public abstract string Name { get; }

    /// <summary>
    /// True for a compaction, and for the garbage collection jobs that sample tables or rewrite a single table. The
    /// node may throttle or delay these jobs unless the engine falls behind.
    /// </summary>
    public virtual bool IsLowPriority => false;

    /// <summary>Does the work.</summary>
    /// <exception cref="DiskException">
    /// An I/O operation failed, and the engine's state is unchanged. The work may be retried after a transient fault (a
    /// full disk, too many open files, or a file that is in use). Every other fault is fatal.
    /// </exception>
    /// <exception cref="CorruptFileException">An input file is damaged.</exception>
    public abstract void Run();

    // Releases the job's references. Complete calls it on the owner's thread.
    internal abstract void ReleaseInputs();
}
