namespace Quorate.Dev;

/// <summary>A temporary directory for one test run. It also removes those of runs that were killed.</summary>
internal sealed class ScratchDirectory : IDisposable
{
    private const string Prefix = "quorate-suite-";
    private const string LockName = "owner";

    private readonly FileStream _lock;

    /// <summary>Creates the directory.</summary>
    public ScratchDirectory()
    {
        foreach (string other in Directory.GetDirectories(Path.GetTempPath(), Prefix + "*")) { RemoveIfFree(other); }
        Root = Directory.CreateTempSubdirectory(Prefix).FullName;
        _lock = new FileStream(Path.Combine(Root, LockName), FileMode.CreateNew, FileAccess.Write, FileShare.None);
        _lock.SetLength(1); // Others ignore an empty file, whose owner may not hold the lock yet.
    }

    /// <summary>Its path.</summary>
    public string Root { get; }

    /// <inheritdoc/>
    public void Dispose()
    {
        _lock.Dispose();
        RemoveIfFree(Root);
    }

    private static void RemoveIfFree(string directory)
    {
        try
        {
            var owner = new FileInfo(Path.Combine(directory, LockName));
            if (owner.Length == 0) { return; }
            owner.Open(FileMode.Open, FileAccess.Write, FileShare.None).Dispose();
            Directory.Delete(directory, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is in use, or belongs to another user.
        }
    }
}
