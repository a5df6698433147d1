namespace Quorate.Core;

/// <summary>Whether <see cref="IFileSystem.Open"/> opens an existing file or creates a new one.</summary>
public enum OpenMode
{
    /// <summary>Opens an existing file for reading.</summary>
    Read,

    /// <summary>Opens an existing file for reading and writing.</summary>
    ReadWrite,

    /// <summary>Creates a file for reading and writing. The file must not exist.</summary>
    Create,
}

/// <summary>
/// The file system for deterministic code: synchronous, positional I/O that reports every error. Paths use '/' and are
/// relative to a root, usually the node's data directory. Quorate.Node has the real implementation, and
/// Quorate.Checking the simulated one.
/// </summary>
/// <remarks>
/// Nothing is guaranteed to be durable before an fsync. File contents need <see cref="IFile.Sync"/>. Creating,
/// renaming, linking or deleting a name needs <see cref="SyncDirectory"/> on its directory. Calls throw
/// <see cref="DiskException"/> on an I/O error. Different threads may use different files concurrently.
/// </remarks>
public interface IFileSystem
{
    /// <summary>
    /// True if small reads often wait for the disk, so that <see cref="IFile.Prefetch"/> is worthwhile. False while
    /// nearly all small reads hit the page cache, and on platforms that cannot prefetch.
    /// </summary>
    bool BenefitsFromPrefetch => true;

    /// <summary>
    /// True if user data is encrypted. The write-ahead log and the manifests must then encrypt their records with
    /// <see cref="NewCipher"/>. Other files are encrypted transparently; such files are append-only, and cannot be
    /// written after their first sync. A read of a corrupt range fills the buffer up to the corruption, and then throws
    /// <see cref="CorruptFileException"/> with the offset of the corruption.
    /// </summary>
    bool IsEncrypted => false;

    /// <summary>Returns a cipher for the records of a file, or null unless <see cref="IsEncrypted"/>.</summary>
    IRecordCipher? NewCipher(RecordFile file) => null;

    /// <summary>Opens or creates a file.</summary>
    /// <exception cref="DiskException">
    /// The fault is <see cref="DiskFault.NotFound"/> if the mode requires an existing file and the file is missing.
    /// </exception>
    IFile Open(string path, OpenMode mode);

    /// <summary>True if a file or directory of that name exists.</summary>
    bool Exists(string path);

    /// <summary>Returns the names of a directory's files and subdirectories, without paths, in ordinal order.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>Creates a directory and its parents. Does nothing if it exists.</summary>
    void CreateDirectory(string path);

    /// <summary>Deletes a directory recursively. Does nothing if it does not exist.</summary>
    void DeleteDirectory(string path);

    /// <summary>Unlinks a file. Open handles can still read its contents.</summary>
    void Delete(string path);

    /// <summary>Renames a file or directory atomically, replacing any file with the new name.</summary>
    void Rename(string from, string to);

    /// <summary>Creates a hard link.</summary>
    /// <exception cref="DiskException">
    /// The fault is <see cref="DiskFault.CannotLink"/> if the file must be copied instead.
    /// </exception>
    void HardLink(string existing, string added);

    /// <summary>Makes a directory's entries durable (fsync).</summary>
    void SyncDirectory(string directory);
}

/// <summary>An open file.</summary>
public interface IFile : IDisposable
{
    /// <summary>The path with which the file was opened.</summary>
    string Path { get; }

    /// <summary>Length in bytes.</summary>
    long Length { get; }

    /// <summary>Reads up to <c>buffer.Length</c> bytes at an offset; fewer only at the end of the file.</summary>
    /// <returns>The number of bytes read.</returns>
    int Read(long offset, Span<byte> buffer);

    /// <summary>
    /// Asks the kernel to drop a range from the page cache, so that the next read comes from the disk. This is best
    /// effort: dirty pages stay, and the call does nothing on platforms without posix_fadvise.
    /// </summary>
    void DropPageCache(long offset, long length);

    /// <summary>Hints that a range will be read soon. It does not wait for the data, and may do nothing.</summary>
    void Prefetch(long offset, long length)
    {
    }

    /// <summary>
    /// Writes all bytes at an offset; the file grows as needed. Durable only after <see cref="Sync"/>.
    /// </summary>
    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Truncates the file, or extends it with zeros.</summary>
    void SetLength(long length);

    /// <summary>Extends an empty file with zeros and reserves its space, without writing to it.</summary>
    /// <returns>False if the allocation did not succeed. The caller must then write the zeros itself.</returns>
    bool TryAllocate(long length) => false;

    /// <summary>Makes all writes to this file durable (fdatasync).</summary>
    /// <exception cref="DiskException">
    /// Writes since the last successful sync may be lost, even if a later sync succeeds. Never retry; stop the node.
    /// </exception>
    void Sync();
}

/// <summary>The cause of an I/O error. The corresponding Windows errors map to the same values.</summary>
public enum DiskFault
{
    /// <summary>EIO, or any error not listed below.</summary>
    Failed,

    /// <summary>ENOSPC or EDQUOT.</summary>
    Full,

    /// <summary>ENOENT or ENOTDIR.</summary>
    NotFound,

    /// <summary>EEXIST or ENOTEMPTY.</summary>
    Exists,

    /// <summary>EACCES, EPERM or EROFS.</summary>
    Denied,

    /// <summary>EMFILE or ENFILE.</summary>
    TooManyFiles,

    /// <summary>A hard link failed with EXDEV, EPERM, EMLINK or EOPNOTSUPP. The file can still be copied.</summary>
    CannotLink,

    /// <summary>
    /// A sharing violation on Windows: another program or a reader has the file open. A retry may succeed.
    /// </summary>
    InUse,
}

/// <summary>A file system operation failed.</summary>
public sealed class DiskException : IOException
{
    /// <summary>Creates the exception.</summary>
    public DiskException(DiskFault fault, string operation, string path, string detail)
        : base($"{operation} of {path}: {detail}")
    {
        Fault = fault;
        Operation = operation;
        FilePath = path;
    }

    /// <summary>The cause of the failure.</summary>
    public DiskFault Fault { get; }

    /// <summary>The operation that failed, such as open, read, write, sync, rename, delete or list.</summary>
    public string Operation { get; }

    /// <summary>The file or directory of the operation.</summary>
    public string FilePath { get; }
}

/// <summary>
/// Stored data is corrupt. Readers throw this exception instead of returning corrupt data. A dump (a logical backup)
/// continues past the corruption only if the operator passes <c>--skip-damaged</c>.
/// </summary>
public sealed class CorruptFileException : IOException
{
    /// <summary>Creates the exception.</summary>
    public CorruptFileException(string path, long offset, string defect)
        : base($"{path} is damaged at byte {offset}: {defect}")
    {
        FilePath = path;
        Offset = offset;
        Defect = defect;
    }

    /// <summary>The damaged file.</summary>
    public string FilePath { get; }

    /// <summary>
    /// Describes the data that a dump or backup could not read, or null. The description may contain a user's key, so
    /// it is not part of the exception's message.
    /// </summary>
    public string? LostData { get; init; }

    /// <summary>The byte offset of the corruption.</summary>
    public long Offset { get; }

    /// <summary>A description of the corruption.</summary>
    public string Defect { get; }
}
