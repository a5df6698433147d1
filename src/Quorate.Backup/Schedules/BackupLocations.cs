using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>
/// The locations to which this member may write scheduled backups. The operator lists them in the member's settings, so
/// that no client can direct the cluster's data, or the member's credentials, anywhere else.
/// </summary>
/// <param name="member">The member's name, for messages.</param>
/// <param name="allowed">The value of --backup-locations.</param>
/// <param name="open">Opens a location; null if the program has no S3 client.</param>
/// <param name="keys">The member's backup keys.</param>
internal sealed class BackupLocations(
    string member, IEnumerable<string> allowed, Func<S3Folder, IBackupStore>? open, BackupKeys keys)
{
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(15);

    private readonly ImmutableArray<S3Folder> _allowed =
        [.. allowed.Select(static text => S3Folder.TryParse(text, out S3Folder? one) ? one : null).OfType<S3Folder>()];

    /// <summary>True if this member takes no scheduled backups.</summary>
    public bool IsEmpty => open is null || _allowed.IsEmpty;

    /// <summary>True if this member encrypts its backups.</summary>
    public bool Encrypts => keys.Current is not null;

    /// <summary>The location of a schedule, or null if this member may not write there.</summary>
    public S3Folder? Find(string text) =>
        !IsEmpty && S3Folder.TryParse(text, out S3Folder? location) && _allowed.Any(one => one.Contains(location))
            ? location
            : null;

    /// <summary>Opens a location that <see cref="Find"/> has returned.</summary>
    public IBackupStore Open(S3Folder location) => new EncryptedBackupStore(open!(location), keys);

    /// <summary>Lists a location, and makes it incremental if asked. Returns why that failed, or null.</summary>
    public async Task<string?> PrepareAsync(
        S3Folder location, bool isIncremental, ClusterId cluster, CancellationToken stop)
    {
        if (open is null) { return $"member {member} is an embedded server, which has no S3 client"; }
        if (Find(location.ToString()) is null)
        {
            return $"member {member} may not write to {location}; start each member that should take backups "
                + $"with --backup-locations {location}";
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(CheckTimeout);
        try
        {
            using IBackupStore store = Open(location);
            await store.ListAsync(limit.Token);
            if (await store.FindHostAsync(limit.Token) == cluster.Value)
            {
                return $"{location} is in an S3 keyspace of this cluster, so the backups would be lost with it and "
                    + "contain each other; use storage outside the cluster";
            }

            if (isIncremental) { await IncrementalMark.WriteAsync(store, limit.Token); }
            return null;
        }
        catch (IOException e)
        {
            return $"member {member} reports: {e.Message}";
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            return $"member {member} could not list {location} in time; check its S3 endpoint";
        }
    }
}
