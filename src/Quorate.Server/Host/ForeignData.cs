using System.Collections.Immutable;

namespace Quorate.Host;

/// <summary>
/// Knows the data of others in a directory that no member has used yet. A server would begin an empty store beside it, and its clients would find nothing.
/// To know one more: a line in the table.
/// </summary>
internal static class ForeignData
{
    private const string Identity = "identity"; // Every member's directory has this file.
    private const string Elsewhere = "use an empty or new directory";

    // A file or directory, what it tells of, and what to do. All are names that these programs give by themselves.
    private static readonly ImmutableArray<(string Sign, string What, string Next)> Signs =
    [
        ("member/snap/db", "etcd's data", FromEtcd("member/snap/db")),
        ("member/wal", "etcd's data", FromEtcd("member/snap/db")),
        ("snap/db", "an etcd member's data", FromEtcd("snap/db")),
        ("catalogue", "Quorate backups",
            "restore a backup with 'quorate restore {0} --data-dir NEW', and start with --data-dir NEW"),
        ("raft/raft.db", "Consul's or Vault's data", Elsewhere),
        ("serf/local.snapshot", "Consul's data", Elsewhere),
        ("server/raft/raft.db", "Nomad's data", Elsewhere),
        ("version-2", "ZooKeeper's data", Elsewhere),
        ("appendonlydir", "Redis' data", Elsewhere),
        ("dump.rdb", "Redis' data", Elsewhere),
        ("meta.properties", "Kafka's data", Elsewhere),
        ("PG_VERSION", "PostgreSQL's data", Elsewhere),
        ("ibdata1", "MySQL's data", Elsewhere),
        ("CURRENT", "a RocksDB or LevelDB database", Elsewhere),
    ];

    /// <summary>Says whose data is in a directory, and what to do; null if it is a member's, or nobody's that is known.</summary>
    public static string? Objection(string directory)
    {
        if (File.Exists(Path.Combine(directory, Identity))) { return null; }
        foreach ((string sign, string what, string next) in Signs)
        {
            if (Path.Exists(Path.Combine(directory, sign)))
            {
                return $"{directory} holds {what} ({sign}) and is not a Quorate data directory. It was not modified; "
                    + $"{string.Format(null, next, directory)}";
            }
        }

        string[] members = [.. Below(directory).Where(static below => File.Exists(Path.Combine(below, Identity)) || Path.Exists(Path.Combine(below, "member", "wal")))];
        return members.Length == 0
            ? null
            : $"{directory} is the parent of the data directories {string.Join(", ", members)}; use one of those, or a "
                + "new directory";
    }

    private static string FromEtcd(string database) =>
        $"import the data with 'quorate restore {{0}}/{database} --skip-hash-check --data-dir NEW' if etcd is stopped, "
        + "or with 'quorate migrate from-etcd' if it is running; then start with --data-dir NEW";

    private static IEnumerable<string> Below(string directory) => Directory.Exists(directory) ? Directory.EnumerateDirectories(directory).Order(StringComparer.Ordinal) : [];
}
