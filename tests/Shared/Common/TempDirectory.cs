namespace Quorate.Fixtures;

// A directory that is gone after the test.
internal sealed class TempDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("quorate-test-").FullName;

    public void Dispose()
    {
        try { Directory.Delete(Path, recursive: true); }
        catch (IOException)
        {
            // A file that a stopped node still held open for a moment: the next run does not care.
        }
    }
}
