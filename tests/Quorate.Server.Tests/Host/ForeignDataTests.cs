// Goal: a directory with somebody else's data is not served as an empty store; what to do is said, and what belongs into a new data directory is no reason.
using Quorate.Host;
using Xunit;

namespace Quorate.Server.Tests.Host;

public sealed class ForeignDataTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("quorate-foreign-").FullName;

    [Theory]
    [InlineData("member/snap/db", "restore {0}/member/snap/db --skip-hash-check --data-dir NEW")]
    [InlineData("member/wal/0000000000000000-0000000000000000.wal", "quorate migrate from-etcd")]
    [InlineData("snap/db", "restore {0}/snap/db --skip-hash-check")]
    [InlineData("catalogue", "restore {0} --data-dir NEW")]
    [InlineData("raft/raft.db", "Consul")]
    [InlineData("version-2/snapshot.0", "ZooKeeper")]
    [InlineData("n0/identity", "is the parent of the data directories {0}/n0")]
    public void Data_of_others_is_refused(string file, string words)
    {
        Write(file);
        Assert.Contains(string.Format(null, words, _path), ForeignData.Objection(_path), StringComparison.Ordinal);
        Write("identity"); // A member has used it: what else is there is its owner's matter.
        Assert.Null(ForeignData.Objection(_path));
    }

    [Fact]
    public void What_is_nobodys_data_does_no_harm()
    {
        Assert.Null(ForeignData.Objection(Path.Combine(_path, "none")));
        foreach (string file in new[] { "lost+found/x", "tls/client.crt", "quorate.log", "quorate.json", "LOCK" }) { Write(file); }
        Assert.Null(ForeignData.Objection(_path));
    }

    public void Dispose() => Directory.Delete(_path, recursive: true);

    private void Write(string file)
    {
        string path = Path.Combine(_path, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, "");
    }
}
