using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Host;

/// <summary>Files whose syncs take longer, as on a disk that is worn out or busy with others.</summary>
/// <param name="files">Where they are.</param>
/// <param name="delay">How much longer, now, in milliseconds.</param>
internal sealed class SlowFileSystem(IFileSystem files, Func<int> delay) : ForwardingFileSystem(files)
{
    /// <inheritdoc/>
    public override IFile Open(string path, OpenMode mode) => new SlowFile(base.Open(path, mode), delay);

    /// <inheritdoc/>
    public override void SyncDirectory(string directory)
    {
        Wait(delay());
        base.SyncDirectory(directory);
    }

    private static void Wait(int milliseconds)
    {
        if (milliseconds > 0) { Thread.Sleep(milliseconds); }
    }

    private sealed class SlowFile(IFile file, Func<int> delay) : ForwardingFile(file)
    {
        public override void Sync()
        {
            Wait(delay());
            base.Sync();
        }
    }
}
