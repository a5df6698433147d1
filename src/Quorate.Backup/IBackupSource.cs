using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Quorate.Core;
using Quorate.Node;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>Supplies the content of a cluster backup.</summary>
internal interface IBackupSource
{
    /// <summary>True if all dumps show one moment. A keyspace that fails then fails the whole backup.</summary>
    bool IsOneMoment => false;

    /// <summary>True if the operator has asked to make the place incremental.</summary>
    bool StartsIncrements => false;

    /// <summary>The clock that dates the backup and times its retries.</summary>
    TimeProvider Clock => MemberClock.Real;

    /// <summary>Reads the current keyspaces. It is called again after a dump has failed.</summary>
    /// <exception cref="BackupInterruptedException">Another attempt may succeed.</exception>
    Task<ClusterContents> DescribeAsync(CancellationToken stop);

    /// <summary>Begins each attempt to read a keyspace. Returns null if its dump has all its data.</summary>
    IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop) => null;

    /// <summary>Begins to compare a keyspace with an earlier backup. Returns null if it can only be dumped.</summary>
    IRowSource? Compare(KeyspaceSettings keyspace, CancellationToken stop) => null;

    /// <summary>Names the damaged data that the last dump of a keyspace has left out.</summary>
    IEnumerable<string> SkippedIn(KeyspaceSettings keyspace) => [];

    /// <summary>Writes the full dump of a keyspace, shard after shard, without a SHA-256 behind it.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="attempt">Counts from 0, so that the source can ask another member each time.</param>
    /// <param name="to">Takes asynchronous writes only.</param>
    /// <param name="stop">Cancels the dump.</param>
    /// <exception cref="BackupInterruptedException">Another attempt may succeed, or the keyspace is gone.</exception>
    Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop);
}

/// <summary>Reaches a <see cref="DumpComparer"/> for each shard of a keyspace. It fails as its source does.</summary>
internal interface IRowSource : IAsyncDisposable
{
    /// <summary>The number of shards.</summary>
    int Shards { get; }

    /// <summary>Writes the answer of a shard, counted from 0, to an empty buffer.</summary>
    Task AskAsync(int shard, ReadOnlyMemory<byte> question, ByteWriter answer, CancellationToken stop);
}

/// <summary>Supplies the chunks that the dump of one keyspace refers to. It fails as its backup source does.</summary>
internal interface IChunkSource : IAsyncDisposable
{
    /// <summary>Finds the chunks in the records of the dump.</summary>
    IChunkLayout Layout { get; }

    /// <summary>Keeps the chunks of every later dump from being deleted, until this object is disposed of.</summary>
    /// <remarks>A second call does nothing.</remarks>
    Task HoldAsync(CancellationToken stop);

    /// <summary>Reads a chunk. The bytes are valid until the next read.</summary>
    Task<ReadOnlyMemory<byte>> ReadAsync(ExternalChunk chunk, CancellationToken stop);
}

/// <summary>What the cluster, rather than the keyspace's own data, records about a keyspace.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Kind">The name of its kind.</param>
/// <param name="Shard">Its first shard, which distinguishes it from other keyspaces that had the same name.</param>
/// <param name="Replicas">Its replication factor; 0 for all members.</param>
/// <param name="QuotaBytes">Its quota; 0 for none.</param>
/// <param name="Changes">True if its changes are published as a topic.</param>
internal sealed record KeyspaceSettings(
    string Name, string Kind, ulong Shard, int Replicas, long QuotaBytes, bool Changes)
{
    /// <summary>Its limits and weight; null if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyspaceLimits? Limits { get; init => field = value == KeyspaceLimits.None ? null : value; }
}

/// <summary>What a cluster contains, apart from the data of its keyspaces.</summary>
/// <param name="Cluster">The id of the cluster.</param>
/// <param name="Keyspaces">The keyspaces to back up.</param>
internal sealed record ClusterContents(ulong Cluster, ImmutableArray<KeyspaceSettings> Keyspaces)
{
    private const string Restoring = "it was being restored.";

    /// <summary>Sentences that the operator must read before relying on the backup.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <inheritdoc cref="BackupManifest.SeedSteps"/>
    public byte[]? SeedSteps { get; init; }

    /// <summary>The note about a keyspace that a restore has not finished.</summary>
    public static string RestoringNote(string name) => LeftOutNote(name, Restoring);

    /// <summary>True for a <see cref="RestoringNote"/>.</summary>
    public static bool IsRestoringNote(string note) => note.EndsWith(Restoring, StringComparison.Ordinal);

    /// <summary>The note about a keyspace that was left out. Restores look for these words in stored backups.</summary>
    public static string LeftOutNote(string name, string reason) =>
        $"Keyspace {name} is not included, because {reason}";
}

/// <summary>A source failed in a way that may pass, for example because a member stopped.</summary>
internal sealed class BackupInterruptedException(string message, Exception? inner = null)
    : IOException(message, inner)
{
    /// <summary>True if the writer has given up, and another moment would not help.</summary>
    public bool IsFinal { get; init; }
}
