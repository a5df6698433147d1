using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Bench.Engine;

/// <summary>A file system that counts the bytes written through it. Any thread.</summary>
internal sealed class CountingFiles(IFileSystem files) : ForwardingFileSystem(files)
{
    private long _written;

    /// <summary>Bytes of all writes so far, zeros that were filled in ahead included.</summary>
    public long Written => Interlocked.Read(ref _written);

    /// <inheritdoc/>
    public override bool BenefitsFromPrefetch => true;

    /// <inheritdoc/>
    public override IFile Open(string path, OpenMode mode) => new CountingFile(base.Open(path, mode), this);

    private sealed class CountingFile(IFile file, CountingFiles counter) : ForwardingFile(file)
    {
        public override void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            base.Write(offset, bytes);
            Interlocked.Add(ref counter._written, bytes.Length);
        }
    }
}
