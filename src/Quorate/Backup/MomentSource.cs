using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Backup;

/// <summary>Supplies a cluster backup from views of one moment, which stay pinned while it lives.</summary>
internal sealed class MomentSource : IBackupSource, IAsyncDisposable
{
    private const int MaxAttempts = 5;

    private static readonly TimeSpan ResponseTime = TimeSpan.FromSeconds(60);

    private readonly RpcBackupSource _cluster;
    private readonly RpcClient _client;
    private readonly Dictionary<string, IChunkSource> _chunks = [];
    private RpcStream<PinMomentRequest, PinMomentResponse>? _call;
    private Dictionary<string, PinnedKeyspace> _pinned = [];

    private MomentSource(RpcBackupSource cluster) =>
        (_cluster, _client) = (cluster, cluster.Connect(KeyspaceRules.DefaultName));

    /// <inheritdoc/>
    public bool IsOneMoment => true;

    /// <summary>Writes a backup. After a failure it starts again from a new moment, at the next endpoint.</summary>
    public static async Task<BackupManifest> WriteAsync(
        RpcBackupSource cluster, IBackupStore store, IProgress<BackupProgress> progress, CancellationToken stop)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await using var source = new MomentSource(cluster);
                return await ClusterBackup.WriteAsync(source, store, BackupManifest.Manual, progress, stop);
            }
            catch (BackupInterruptedException e)
            {
                if (attempt == MaxAttempts)
                {
                    throw new BackupInterruptedException(
                        $"The backup failed in {MaxAttempts} attempts: {e.Message}", e);
                }
            }

            cluster.UseNextEndpoint();
            await Task.Delay(250 << attempt, stop);
        }
    }

    /// <summary>Lists the keyspaces, holds their chunks, and then pins the views that refer to those chunks.</summary>
    public async Task<ClusterContents> DescribeAsync(CancellationToken stop)
    {
        ClusterContents contents = await _cluster.DescribeAsync(stop);
        foreach (KeyspaceSettings keyspace in contents.Keyspaces)
        {
            if (_cluster.Begin(keyspace, attempt: 0, stop) is not { } chunks) { continue; }
            _chunks.Add(keyspace.Name, chunks);
            await chunks.HoldAsync(stop);
        }

        try
        {
            _call = _client.OpenStream(Rpcs.PinMoment, endpoint: 0, requireLeader: false, stop);
            await _call.WriteAsync(new() { Keyspaces = { contents.Keyspaces.Select(static one => one.Name) } });
            await _call.CompleteAsync();
            PinMomentResponse response = await _call.ReadAsync().WaitAsync(ResponseTime, stop)
                ?? throw new BackupInterruptedException("the member ended the call without a response");
            _pinned = response.Keyspaces.ToDictionary(static one => one.Name);
            return contents;
        }
        catch (RpcFailure e) when (e.Status == StatusCode.Unimplemented)
        {
            throw new CliException(
                ExitCode.Precondition,
                "This member runs an older version, which does not support --together. No backup was written. Upgrade "
                + "all members first.", e);
        }
        catch (RpcFailure e)
        {
            throw RpcBackupSource.Explain(
                e, "The cluster refused --together", "Pass the cluster's root user as --user.");
        }
        catch (TimeoutException e)
        {
            throw new BackupInterruptedException("the member did not respond in time", e);
        }
    }

    /// <inheritdoc/>
    public IChunkSource? Begin(KeyspaceSettings keyspace, int attempt, CancellationToken stop) =>
        _chunks.Remove(keyspace.Name, out IChunkSource? chunks) ? chunks : null;

    /// <inheritdoc/>
    public Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop) =>
        _cluster.DumpAsync(keyspace, _pinned[keyspace.Name], to, stop);

    /// <summary>Lets the cluster release the views and the chunks.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_call is not null) { await _call.DisposeAsync(); }
        foreach (IChunkSource chunks in _chunks.Values) { await chunks.DisposeAsync(); }
        _client.Dispose();
    }
}
