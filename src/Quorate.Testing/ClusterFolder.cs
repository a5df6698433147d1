namespace Quorate.Testing;

/// <summary>The data of a cluster's nodes; gone when it is disposed.</summary>
internal sealed class ClusterFolder(bool inMemory) : IDisposable
{
    private readonly string _path = inMemory && Platform.MemoryDirectory is { } memory
        ? Directory.CreateDirectory(Path.Combine(memory, $"quorate-test-{Guid.NewGuid():n}")).FullName
        : Directory.CreateTempSubdirectory("quorate-test-").FullName;

    /// <summary>Of a node.</summary>
    public string this[string node] => Path.Combine(_path, node);

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(_path, recursive: true);
}
