using Quorate.Core;

namespace Quorate.Node.Files;

/// <summary>Forwards calls to another file system, except the calls that a subclass overrides.</summary>
internal abstract class ForwardingFileSystem(IFileSystem files) : IFileSystem
{
    public virtual bool BenefitsFromPrefetch => files.BenefitsFromPrefetch;

    public virtual bool IsEncrypted => files.IsEncrypted;

    public virtual IRecordCipher? NewCipher(RecordFile file) => files.NewCipher(file);

    public virtual IFile Open(string path, OpenMode mode) => files.Open(path, mode);

    public bool Exists(string path) => files.Exists(path);

    public IReadOnlyList<string> List(string directory) => files.List(directory);

    public void CreateDirectory(string path) => files.CreateDirectory(path);

    public void DeleteDirectory(string path) => files.DeleteDirectory(path);

    public void Delete(string path) => files.Delete(path);

    public void Rename(string from, string to) => files.Rename(from, to);

    public void HardLink(string existing, string added) => files.HardLink(existing, added);

    public virtual void SyncDirectory(string directory) => files.SyncDirectory(directory);

    /// <summary>
    /// Forwards calls to another file. <see cref="IFile.TryAllocate"/> is not forwarded, so preallocation cannot bypass
    /// a subclass's override of <see cref="Write"/>.
    /// </summary>
    protected abstract class ForwardingFile(IFile file) : IFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public virtual int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void DropPageCache(long offset, long length) => file.DropPageCache(offset, length);

        public void Prefetch(long offset, long length) => file.Prefetch(offset, length);

        public virtual void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void SetLength(long length) => file.SetLength(length);

        public virtual void Sync() => file.Sync();

        public void Dispose() => file.Dispose();
    }
}
