namespace Quorate.Conformance.Tests.S3;

/// <summary>Three members with an S3 port each.</summary>
public sealed class S3Cluster() : SignedCluster("s3")
{
    /// <summary>The ids of the chunks that any member has begun to write.</summary>
    public IEnumerable<string> ChunkNames() =>
        from member in Enumerable.Range(0, Ports.Count)
        from shard in Directory.GetDirectories(Path.Combine(Cluster.DataDirectoryOf(member), "shards"))
        let chunks = Path.Combine(shard, "chunks")
        where Directory.Exists(chunks)
        from file in Directory.GetFiles(chunks)
        select Path.GetFileNameWithoutExtension(file);
}
