using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Finds damage in the files of a closed engine. It changes nothing and opens one table at a time.</summary>
public static class EngineAudit
{
    private const long StepBytes = 4 * 1024 * 1024;

    /// <summary>The path of an engine's manifest.</summary>
    public static string ManifestOf(string directory) => EngineFiles.PathOf(directory, EngineFiles.Manifest);

    /// <summary>
    /// Opens each file that the manifest lists, as a restart would, and optionally verifies all its checksums.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The engine's directory.</param>
    /// <param name="readsContent">True to verify every block and value.</param>
    /// <param name="found">Receives the error of each file that is damaged or unreadable.</param>
    /// <param name="isOver">Called between short steps. Returning true ends the check.</param>
    /// <returns>False if the check ended early.</returns>
    /// <exception cref="IOException">The manifest is damaged or unreadable.</exception>
    public static bool Check(
        IFileSystem files, string directory, bool readsContent, Action<IOException> found, Func<bool> isOver)
    {
        string path = ManifestOf(directory);
        if (!files.Exists(path)) { return true; } // ReadFlushedPosition detects a lost manifest.
        var cache = new BlockCache(0);
        var seen = new SortedSet<ulong>();
        ManifestContent content = ManifestContent.Read(files, path);
        foreach ((int _, TableInfo info) in content.State.Tables)
        {
            if (isOver()) { return false; }
            using var values = new ValueFiles(files, directory);
            TableFile? table = null;
            try
            {
                table = TableFile.Open(files, directory, info, cache, values);
                EngineFile[] unread = readsContent ? [table, .. table.Values.Where(one => seen.Add(one.Number))] : [];
                if (!Array.TrueForAll(unread, file => Read(file, found, isOver))) { return false; }
            }
            catch (IOException damage)
            {
                found(damage);
            }
            finally
            {
                table?.Close();
            }
        }

        return true;
    }

    private static bool Read(EngineFile file, Action<IOException> found, Func<bool> isOver)
    {
        try
        {
            for (byte[]? from = []; from is not null;)
            {
                if (isOver()) { return false; }
                long bytes = 0;
                from = file.Check(from, StepBytes, ref bytes);
            }
        }
        catch (IOException damage)
        {
            found(damage);
        }

        return true;
    }
}
