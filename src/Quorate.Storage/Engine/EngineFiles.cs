using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Names and small helpers that several parts of the engine need.</summary>
internal static class EngineFiles
{
    public const string Manifest = "MANIFEST";
    public const string NewManifest = "MANIFEST.new";

    // True if the name is that of a table or a value file.
    public static bool IsDataFileName(string name) => TableFormat.IsTableFileName(name) || ValueFormat.IsName(name);

    public static string PathOf(string directory, string name) => directory.Length == 0 ? name : $"{directory}/{name}";

    // Creates a directory, and syncs all its ancestors so that its path is durable.
    public static void CreateDirectory(IFileSystem files, string directory)
    {
        files.CreateDirectory(directory);
        for (string path = directory; path.Length > 0;)
        {
            int slash = path.LastIndexOf('/');
            path = slash < 0 ? "" : path[..slash];
            files.SyncDirectory(path);
        }
    }

    public static IFile OpenExisting(IFileSystem files, string path, OpenMode mode)
    {
        try
        {
            return files.Open(path, mode);
        }
        catch (DiskException error) when (error.Fault == DiskFault.NotFound)
        {
            throw new CorruptFileException(path, 0, "the file is missing");
        }
    }

    // Reads a part of a file, and reports a bad sector as a CorruptFileException.
    public static int Read(IFile file, long offset, Span<byte> bytes, string description)
    {
        try
        {
            return file.Read(offset, bytes);
        }
        catch (DiskException error) when (error.Fault == DiskFault.Failed && IsUnreadable(file, offset, bytes.Length))
        {
            throw new CorruptFileException(file.Path, offset, $"{description} cannot be read ({error.Message})");
        }
    }

    // Retries a failed read, and returns true if it fails again. Callers treat that as corruption, which is repaired
    // from another replica. If the retry succeeds, callers rethrow the original I/O error, which stops the node.
    public static bool IsUnreadable(IFile file, long offset, int bytes)
    {
        try
        {
            _ = file.Read(offset, new byte[bytes]);
            return false;
        }
        catch (DiskException error)
        {
            return error.Fault == DiskFault.Failed;
        }
    }

    // Returns the smallest key that is greater than all keys with the prefix, or an empty key if there is none.
    public static byte[] PrefixEnd(ReadOnlySpan<byte> prefix)
    {
        byte[] end = prefix.TrimEnd((byte)0xFF).ToArray();
        if (end.Length > 0) { end[^1]++; }
        return end;
    }

    // Returns the prefix of the key that goes into Bloom filters.
    public static ReadOnlySpan<byte> FilterPrefix(FilterPrefixLength length, ReadOnlySpan<byte> key) =>
        key[..Math.Clamp(length(key), 0, key.Length)];
}
