using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Replication;

namespace Quorate.Node.Encryption;

/// <summary>
/// A data directory whose files are encrypted page by page, with two exceptions: the write-ahead log and manifests
/// encrypt each record instead (<see cref="RecordCipher"/>), and a few metadata files without user data are not
/// encrypted. Keys do not depend on paths, so files can be renamed and linked.
/// </summary>
internal sealed class EncryptedFileSystem(IFileSystem files, DataKeys keys) : ForwardingFileSystem(files)
{
    public override bool IsEncrypted => true;

    public override IRecordCipher NewCipher(RecordFile file) => new RecordCipher(keys, file);

    public override IFile Open(string path, OpenMode mode) => IsPageEncrypted(path)
        ? new EncryptedFile(base.Open(path, mode), keys, mode, IsChunk(path))
        : base.Open(path, mode);

    private static bool IsChunk(string path) => path.Contains($"/{ChunkDirectory.Name}/", StringComparison.Ordinal);

    private static bool IsPageEncrypted(ReadOnlySpan<char> path)
    {
        ReadOnlySpan<char> name = path[(path.LastIndexOf('/') + 1)..];
        bool encryptsRecords =
            name.EndsWith(".wal") || name is "next.tmp" or "short.tmp" or "MANIFEST" or "MANIFEST.new";
        if (name.EndsWith(".tmp")) { name = name[..^4]; }
        bool hasNoUserData = name is "identity" or "peers" or "given-up" or "descriptor" or "damaged" or "corrupt";
        return !encryptsRecords && !hasNoUserData && name is not (NodeCore.KeysFileName or NewestKeyFile.Name);
    }
}
