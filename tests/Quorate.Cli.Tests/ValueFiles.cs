using Quorate.Node.Files;
using Quorate.Storage.Engine;

namespace Quorate.Cli.Tests;

/// <summary>Finds the value files of a member, for tests that damage them.</summary>
internal static class ValueFiles
{
    public static string[] In(string dataDirectory) =>
        Directory.GetFiles(dataDirectory, "*.val", SearchOption.AllDirectories);

    /// <summary>Waits until this many shards have a value file that a restart keeps.</summary>
    /// <remarks>A file appears before its flush has ended, and a start deletes it if no manifest names it.</remarks>
    public static Task WaitUntilFlushedAsync(string dataDirectory, int shards) => Eventually.TrueAsync(
        () => FlushedEngines(dataDirectory).Count() >= shards, $"flushed value files in {shards} shards");

    /// <summary>Returns the directories of the engines whose manifests name a table with a value file.</summary>
    public static IEnumerable<string> FlushedEngines(string dataDirectory) =>
        In(dataDirectory).Select(static file => Path.GetDirectoryName(file)!).Distinct().Where(HasFlushedValues);

    private static bool HasFlushedValues(string engine)
    {
        var disk = new RealFileSystem(engine);
        try
        {
            return ManifestInspector.Inspect(disk, "MANIFEST").Tables
                .Any(table => !TableInspector.Inspect(disk, table.Name).Separated.IsEmpty);
        }
        catch (IOException)
        {
            return false; // A compaction has replaced a table meanwhile.
        }
    }
}
