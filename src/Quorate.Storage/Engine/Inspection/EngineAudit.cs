using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Finds damage in the files of a closed engine. It changes nothing and opens one table at a time.</summary>
public static class EngineAudit
{
    private const long StepBytes = 4 * 1024 * 1024;

    /// <summary>The path of an engine's manifest.</summary>
    public static string ManifestPath(string directory) => EngineFiles.PathOf(directory, EngineFiles.Manifest);

    /// <summary>
    /// Opens each file that the manifest lists, as a restart would, and optionally verifies all its checksums.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The engine's directory.</param>
    /// <param name="verifyContent">True to verify every block and value.</param>
    /// <param name="onError">Receives the error of each file that is damaged or unreadable.</param>
    /// <param name="isCancelled">Called between short steps. If it returns true, the check ends.</param>
    /// <returns>False if the check ended early.</returns>
    /// <exception cref="IOException">The manifest is damaged or unreadable.</exception>
    public static bool Check(
        IFileSystem files, string directory, bool verifyContent, Action<IOException> onError, Func<bool> isCancelled)
    {
        string path = ManifestPath(directory);
        if (!files.Exists(path)) { return true; } // ReadFlushedPosition detects a lost manifest.
        var cache = new BlockCache(0);
        var seen = new SortedSet<ulong>();
        ManifestContent content = ManifestContent.Read(files, path);
        foreach ((int _, TableInfo info) in content.State.Tables)
        {
            if (isCancelled()) { return false; }
            using var values = new ValueFiles(files, directory);
            TableFile? table = null;
            try
            {
                table = TableFile.Open(files, directory, info, cache, values);
                EngineFile[] toVerify = verifyContent
                    ? [table, .. table.ReferencedValueFiles.Where(valueFile => seen.Add(valueFile.Number))]
                    : [];
                if (!Array.TrueForAll(toVerify, file => VerifyFile(file, onError, isCancelled))) { return false; }
            }
            catch (IOException error)
            {
                onError(error);
            }
            finally
            {
                table?.Close();
            }
        }

        return true;
    }

    private static bool VerifyFile(EngineFile file, Action<IOException> onError, Func<bool> isCancelled)
    {
        try
        {
            for (byte[]? from = []; from is not null;)
            {
                if (isCancelled()) { return false; }
                long bytes = 0;
                from = file.VerifyPart(from, StepBytes, ref bytes);
            }
        }
        catch (IOException error)
        {
            onError(error);
        }

        return true;
    }
}
