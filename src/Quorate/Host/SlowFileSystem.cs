using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Host;

/// <summary>Files whose syncs take longer, as on a disk that is worn out or busy with others.</summary>
/// <param name="files">Where they are.</param>
/// <param name="delay">How much longer, now, in milliseconds.</param>
/// <param name="sleep">Waits for that many milliseconds. Default: the thread sleeps.</param>
internal sealed class SlowFileSystem(IFileSystem files, Func<int> delay, Action<int>? sleep = null)
    : ForwardingFileSystem(files)
{
    /// <inheritdoc/>
    public override IFile Open(string path, OpenMode mode) => new SlowFile(base.Open(path, mode), this);

    /// <inheritdoc/>
    public override void SyncDirectory(string directory)
    {
        Wait();
        base.SyncDirectory(directory);
    }

    private void Wait()
    {
        if (delay() is > 0 and var milliseconds) { (sleep ?? Thread.Sleep)(milliseconds); }
    }

    private sealed class SlowFile(IFile file, SlowFileSystem owner) : ForwardingFile(file)
    {
        public override void Sync()
        {
            owner.Wait();
            base.Sync();
        }
    }
}
