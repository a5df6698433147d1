using System.Security.Cryptography;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>Supplies a cluster backup from a running cluster. After a failure it moves to the next endpoint.</summary>
/// <param name="endpoints">The members to ask. A member forwards the calls for keyspaces that it does not hold.</param>
/// <param name="access">Gives the login and certificates for a keyspace.</param>
/// <param name="catalog">The kinds of keyspace.</param>
/// <param name="findLoss">Describes what has no quorum; returns null if everything has one.</param>
/// <param name="excluded">The names of the keyspaces to leave out.</param>
/// <param name="only">The only keyspaces to include beside the default one. Empty means all.</param>
internal sealed class RpcBackupSource(
    Uri[] endpoints, Func<string, EndpointAccess> access, Catalog catalog,
    Func<RpcClient, CancellationToken, Task<string?>> findLoss, string[] excluded, string[] only) : IRunningCluster
{
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, string[]> _skipped = [];
    private int _endpoint;

    /// <summary>Further keyspaces that must exist, with the flags that name them.</summary>
    public IEnumerable<(string Flag, string Keyspace)> Expected { get; init; } = [];

    /// <summary>True to refuse data that is encrypted at rest, because the backup would be plaintext.</summary>
    public bool RefusesEncrypted { get; init; }

    /// <summary>True to write a dump of each keyspace, which shares no rows with other backups.</summary>
    public bool IsFull { get; init; }

    /// <summary>True to leave out damaged rows. A comparison cannot, so each keyspace gets a dump.</summary>
    public bool SkipsDamage { get; init; }

    /// <inheritdoc/>
    public IEnumerable<string> SkippedIn(KeyspaceSettings keyspace) => _skipped.GetValueOrDefault(keyspace.Name, []);

    /// <inheritdoc/>
    public bool StartsIncrements { get; init; }

    /// <inheritdoc/>
    public async Task<ClusterContents> DescribeAsync(CancellationToken stop)
    {
        using RpcClient client =
            access(KeyspaceRules.DefaultName).Connect([.. endpoints[_endpoint..], .. endpoints[.._endpoint]]);
        KeyspaceListResponse list;
        try
        {
            list = await client.CallAsync(
                Rpcs.KeyspaceList, new() { WithSeedSteps = true }, 3 * CallTime, attemptTime: CallTime, stop);
        }
        catch (RpcFailure e)
        {
            if (e.IsOtherProtocol)
            {
                throw new CliException(ExitCode.Failed, $"{e.Message}. No backup was written.", e);
            }

            if (e.Kind != FailureKind.Final && await findLoss(client, stop) is { } loss)
            {
                throw new BackupInterruptedException(
                    $"{loss} Stop a member and use 'quorate backup export', or run 'quorate recover' first", e);
            }

            throw Explain(e, "The cluster refused to list its keyspaces", "Pass the cluster's root user as --user.");
        }

        foreach ((string flag, string name) in Expected.Concat(only.Select(static name => ("--only", name))))
        {
            if (list.Keyspaces.Any(one => one.Name == name)) { continue; }
            throw new CliException(
                ExitCode.Precondition, $"There is no keyspace '{name}', which {flag} names. No backup was written.");
        }

        KeyspaceInfo[] chosen =
        [
            .. list.Keyspaces.Where(
                one => only.Length == 0 || one.Name == KeyspaceRules.DefaultName || only.Contains(one.Name)),
        ];
        if (chosen.All(static one => one.Restoring))
        {
            throw new CliException(
                ExitCode.Precondition,
                "A restore of the cluster is unfinished. Wait for it, or repeat it. No backup was written.");
        }

        return new(
            list.Header.ClusterId,
            [
                .. chosen.Where(one => !one.Restoring && !excluded.Contains(one.Name))
                    .Select(static one => new KeyspaceSettings(
                        one.Name, one.Kind.Length > 0 ? one.Kind : Catalog.KeyValue.Name, one.Shard, one.Copies,
                        one.QuotaBytes, one.Changes)
                    {
                        Limits = LimitMessages.Read(one.Limits),
                    }),
            ])
        {
            SeedSteps = list.HasSeedSteps ? list.SeedSteps.ToByteArray() : null,
            Notes =
            [
                .. list.Keyspaces.Except(chosen)
                    .Select(static one => ClusterContents.LeftOutNote(one.Name, "--only did not name it.")),
                .. chosen.Where(static one => one.Restoring)
                    .Select(static one => ClusterContents.RestoringNote(one.Name)),
                .. list.Keyspaces.Where(one => excluded.Contains(one.Name))
                    .Select(static one => ClusterContents.LeftOutNote(one.Name, "--exclude named it.")),
            ],
        };
    }

    /// <inheritdoc/>
    public IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop)
    {
        if (attempt > 0) { UseNextEndpoint(); }
        if (LayoutOf(keyspace) is not { } layout) { return null; }
        RpcClient client = Connect(keyspace.Name);
        return new RpcChunkSource(client, layout, failure => Explain(failure, keyspace), stop);
    }

    /// <inheritdoc/>
    public Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop) =>
        FetchAsync(keyspace, new() { WithoutChunks = LayoutOf(keyspace) is not null, ShardByShard = true }, to, stop);

    /// <summary>Sends later calls to another member.</summary>
    public void UseNextEndpoint() => _endpoint = (_endpoint + 1) % endpoints.Length;

    /// <inheritdoc/>
    public async Task<IMomentViews> PinAsync(ClusterContents contents, CancellationToken stop)
    {
        var call = new MomentCall(Connect(KeyspaceRules.DefaultName), stop);
        try
        {
            return new Views(this, call, await call.PinAsync(contents.Keyspaces.Select(static one => one.Name)));
        }
        catch (Exception e)
        {
            await call.DisposeAsync();
            if (e is not RpcFailure failure) { throw; }
            throw Explain(failure, "The cluster refused the backup", "Pass the cluster's root user as --user.");
        }
    }

    /// <summary>Turns a failed call into an error for the operator, or into a reason to try again.</summary>
    public static Exception Explain(RpcFailure e, string refusal, string remedy)
    {
        if (e.IsDenied)
        {
            return new CliException(ExitCode.Failed, $"{refusal}: {e.Message}. No backup was written. {remedy}", e);
        }

        // "Not found" means that the keyspace was deleted, which the writer finds out before its next attempt.
        return (e.Kind != FailureKind.Final && e.Status != StatusCode.DataLoss) || e.Status == StatusCode.NotFound
            ? new BackupInterruptedException(e.Message, e)
            : new CliException(
                CliException.CodeOf(e, isWrite: false), $"{refusal}: {e.Message}. No backup was written.", e);
    }

    private IChunkLayout? LayoutOf(KeyspaceSettings keyspace) => catalog.Find(keyspace.Kind)?.Dumps.Chunks;

    private async Task FetchAsync(KeyspaceSettings keyspace, SnapshotRequest request, Stream to, CancellationToken stop)
    {
        using RpcClient client = Connect(keyspace.Name);
        try
        {
            // Unless it is pinned, a snapshot is a member's own state. A linearizable read tells how far that must be.
            long minRevision = request.Pinned is not null
                ? 0
                : (await client.CallAsync(Rpcs.AuthStatus, new AuthStatusRequest(), CallTime, stop)).Header.Revision;
            request.SkipDamaged = SkipsDamage;
            _skipped[keyspace.Name] = await ReceiveAsync(client, request, minRevision, to, stop);
        }
        catch (RpcFailure e)
        {
            throw Explain(e, keyspace);
        }
    }

    // The last message is the SHA-256 of all others, so each message is written only when the next one has arrived.
    // Returns what the member has skipped.
    private async Task<string[]> ReceiveAsync(
        RpcClient client, SnapshotRequest request, long minRevision, Stream to, CancellationToken stop)
    {
        await using RpcStream<SnapshotRequest, SnapshotResponse> stream =
            client.OpenStream(Rpcs.Snapshot, endpoint: 0, requireLeader: false, stop);
        await stream.WriteAsync(request);
        await stream.CompleteAsync();
        SnapshotResponse? first = await stream.ReadAsync();
        if (RefusesEncrypted && first is { EncryptedAtRest: true }) { throw BackupKeys.Unprotected(); }
        ByteString last = first?.Blob ?? ByteString.Empty;
        long revision = RevisionOf(last);
        if (revision < minRevision)
        {
            throw new BackupInterruptedException(
                $"the member is at revision {revision}, but the cluster is at {minRevision} or later");
        }

        using var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        string[] skipped = [];
        for (; await stream.ReadAsync() is { } response; last = response.Blob)
        {
            if (response.MayBeStale) { throw new BackupInterruptedException("the member has no quorum"); }
            skipped = [.. response.Skipped];
            sha.AppendData(last.Span);
            await to.WriteAsync(last.Memory, stop);
        }

        if (!last.Span.SequenceEqual(sha.GetHashAndReset()))
        {
            throw new BackupInterruptedException("the data that arrived does not match the member's SHA-256");
        }

        return skipped;
    }

    private static long RevisionOf(ByteString header)
    {
        try
        {
            return new DumpReader(new MemoryStream(header.ToByteArray()), "the snapshot").Header.Revision;
        }
        catch (CorruptFileException e)
        {
            throw new BackupInterruptedException(e.Message, e);
        }
    }

    private static Exception Explain(RpcFailure e, KeyspaceSettings keyspace) => Explain(
        e, $"Keyspace {keyspace.Name} refused the backup",
        $"Pass its administrator as --keyspace-user {keyspace.Name}=USER:PASSWORD. To use --user instead, let "
        + $"that administrator run 'quorate auth trust --keyspace {keyspace.Name}', and then lock the cluster "
        + $"or run 'quorate role grant-keyspace ROLE admin {keyspace.Name}'.");

    private RpcClient Connect(string keyspace) => access(keyspace).Connect(endpoints[_endpoint]);

    private sealed class Views(RpcBackupSource cluster, MomentCall call, Dictionary<string, PinnedKeyspace> pinned)
        : IMomentViews
    {
        public Task DumpAsync(KeyspaceSettings keyspace, Stream to, CancellationToken stop) =>
            cluster.FetchAsync(keyspace, new() { Pinned = pinned[keyspace.Name] }, to, stop);

        public IRowSource? Compare(KeyspaceSettings keyspace, CancellationToken stop) =>
            cluster.IsFull || cluster.SkipsDamage || pinned[keyspace.Name] is not { Comparable: true } views
                ? null
                : new RpcRowSource(cluster.Connect(keyspace.Name), views, failure => Explain(failure, keyspace), stop)
                {
                    RefusesEncrypted = cluster.RefusesEncrypted,
                };

        public ValueTask DisposeAsync() => call.DisposeAsync();
    }
}
