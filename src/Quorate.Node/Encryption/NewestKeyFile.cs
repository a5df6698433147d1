using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Encryption;

/// <summary>
/// The file "newest-key", which contains the id of the newest data key that may have encrypted any data. It is used to
/// detect that the file "keys" is outdated or belongs to another directory, which would otherwise make intact data look
/// corrupt.
/// </summary>
internal static class NewestKeyFile
{
    public const string Name = "newest-key";

    /// <summary>
    /// Checks that the given keys include the newest data key. The check passes if the file "newest-key" is missing or
    /// corrupt.
    /// </summary>
    /// <exception cref="WrongDataDirectoryException">The newest data key is not among the given keys.</exception>
    public static void Check(IFileSystem directory, ImmutableArray<byte[]> keys)
    {
        if (Read(directory) is not { } id || keys.Any(key => IdOf(key) == id)) { return; }
        throw new WrongDataDirectoryException(
            $"the file '{NodeCore.KeysFileName}' is older than the data, or belongs to another data directory: it "
            + $"lacks data key {id}. Nothing was changed. Put back the copy of that file from after this member's "
            + "last key rotation");
    }

    /// <summary>Records the last of the given keys as the newest key. The keys must already be durable.</summary>
    public static void Update(IFileSystem directory, ImmutableArray<byte[]> keys)
    {
        string id = IdOf(keys[^1]);
        if (Read(directory) != id) { ChecksummedTextFile.Write(directory, Name, [id]); }
    }

    private static string IdOf(byte[] key) => new MasterKey(key).ToString();

    private static string? Read(IFileSystem directory)
    {
        try { return directory.Exists(Name) ? ChecksummedTextFile.Read(directory, Name)[0] : null; }
        catch (CorruptFileException) { return null; }
    }
}
