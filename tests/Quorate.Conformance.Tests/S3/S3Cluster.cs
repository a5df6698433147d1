namespace Quorate.Conformance.Tests.S3;

/// <summary>Three members with an S3 port each, and one access key, which every request needs.</summary>
public sealed class S3Cluster : IDisposable
{
    public const string KeyId = "conformance";
    public const string Secret = "not-a-real-secret-access-key";

    public S3Cluster()
    {
        string directory = Directory.CreateTempSubdirectory("quorate-s3-").FullName;
        Cluster = new(Ports.Count, "start", directory, i => ["--s3-listen", $"127.0.0.1:{Ports[i]}"]);
        try
        {
            Cluster.StartAll();
            Administer("user add root:password");
            Administer("user grant-role root root");
            Administer($"s3 key create root --id {KeyId} --timeout 60", Secret);
            Administer("auth enable");
        }
        catch
        {
            Cluster.Dispose();
            throw;
        }
    }

    public IReadOnlyList<int> Ports { get; } = ServerProcess.FreePorts(3);

    public ClusterProcesses Cluster { get; }

    /// <summary>The ids of the chunks that any member has begun to write.</summary>
    public IEnumerable<string> ChunkNames() =>
        from member in Enumerable.Range(0, Ports.Count)
        from shard in Directory.GetDirectories(Path.Combine(Cluster.DataDirectoryOf(member), "shards"))
        let chunks = Path.Combine(shard, "chunks")
        where Directory.Exists(chunks)
        from file in Directory.GetFiles(chunks)
        select Path.GetFileNameWithoutExtension(file);

    public void Dispose() => Cluster.Dispose();

    private void Administer(string command, string? input = null) => Tool.Run(
        ServerProcess.Binary, [.. command.Split(' '), "--keyspace", "s3", "--endpoints", Cluster.Endpoints], input)
        .Succeeded();
}
