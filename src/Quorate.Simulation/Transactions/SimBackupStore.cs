using Quorate.Backup;

namespace Quorate.Simulation;

/// <summary>A bucket in memory. Every call ends before it returns.</summary>
internal sealed class SimBackupStore : IBackupStore
{
    private long _clock;

    /// <summary>The files, by name.</summary>
    public SortedDictionary<string, (byte[] Content, DateTime Modified)> Files { get; } = new(StringComparer.Ordinal);

    /// <summary>The files that a lifecycle rule will delete before the others.</summary>
    public List<string> Expiring { get; } = [];

    /// <summary>Runs before each request.</summary>
    public Action? BeforeRequest { get; set; }

    /// <summary>Gets the name of each file that is opened.</summary>
    public Action<string>? Opened { get; set; }

    /// <summary>The length of all files that were ever written.</summary>
    public long WrittenBytes { get; private set; }

    /// <inheritdoc/>
    public string Place => "memory";

    /// <inheritdoc/>
    public bool ChecksItsFiles => true;

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListAsync(CancellationToken stop)
    {
        BeforeRequest?.Invoke();
        return Task.FromResult<IReadOnlyList<string>>([.. Files.Keys.Where(static one => one.Split('/').Length == 2)]);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop)
    {
        BeforeRequest?.Invoke();
        return Files.Where(file => file.Key.StartsWith(folder + "/", StringComparison.Ordinal))
            .Select(static file => new StoredFile(file.Key, file.Value.Content.Length, file.Value.Modified))
            .ToList().ToAsyncEnumerable();
    }

    /// <inheritdoc/>
    public Task<Stream> OpenAsync(string name, CancellationToken stop)
    {
        BeforeRequest?.Invoke();
        Opened?.Invoke(name);
        return Files.TryGetValue(name, out var file)
            ? Task.FromResult<Stream>(new MemoryStream(file.Content))
            : throw new FileNotFoundException(name);
    }

    /// <inheritdoc/>
    public async Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop)
    {
        using var content = new MemoryStream();
        await write(content).ConfigureAwait(false);
        BeforeRequest?.Invoke();
        Files[name] = (content.ToArray(), DateTime.UnixEpoch.AddSeconds(++_clock));
        WrittenBytes += content.Length;
    }

    /// <inheritdoc/>
    public Task<bool> LastsAsLongAsync(string oldFile, string newFile, CancellationToken stop) =>
        Task.FromResult(!Expiring.Contains(oldFile));

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken stop)
    {
        BeforeRequest?.Invoke();
        Files.Remove(name);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }
}
