using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Backup;

/// <summary>
/// Decides what a restore into a running cluster does with the credentials and rights of a backup. It leaves them out,
/// unless it rebuilds a lost cluster, which has no other source for them.
/// </summary>
/// <param name="client">The cluster, as its root user.</param>
/// <param name="timeout">The time for one call.</param>
internal sealed class RestoreAccess(RpcClient client, TimeSpan timeout)
{
    /// <summary>The option that restores credentials and rights in any case.</summary>
    public const string Flag = "--with-credentials";

    /// <summary>What a restore says if it has brought credentials or rights back.</summary>
    public const string Warning =
        "Warning: Users, passwords, access keys and rights are now as they were in the backup. Revoke again what was "
        + "revoked since then, before clients connect. See 'quorate user list' and 'quorate user key list'.";

    private bool? _isLocked;

    /// <summary>Returns what the operator must know of a keyspace that was restored without credentials.</summary>
    public static IEnumerable<string> Notes(string name, RestorePlan plan, RestoredLogin login)
    {
        if (plan.Access.HasFlag(DumpedAccess.Credentials))
        {
            yield return login == RestoredLogin.Untouched
                ? "Note: The cluster keeps its current users, access keys and rights."
                : $"Note: The users, roles and access keys of keyspace {name} itself were not restored, nor were ACLs "
                    + "or bucket policies that allow access. Create again those that you still need.";
        }

        if (login == RestoredLogin.Closed)
        {
            yield return $"Note: Keyspace {name} requires a login, and admits the cluster's users who have a grant on "
                + "it. See 'quorate role grant-keyspace'.";
        }
    }

    /// <summary>True if the cluster was started to replace the one that a backup of default comes from.</summary>
    /// <param name="plan">That backup.</param>
    /// <param name="present">The cluster's default keyspace.</param>
    /// <param name="check">Its answer to the check of the restore.</param>
    /// <param name="stop">Gives up.</param>
    public async Task<bool> IsRebuildAsync(
        RestorePlan plan, KeyspaceInfo? present, RestoreResponse check, CancellationToken stop)
    {
        if (present is { Restoring: false, RestoredFrom: not 0 }) { return false; }

        // The cluster has the backup's root, so its credentials continue those of the backup, even under another id.
        if (check.Root != 0 && check.Root == plan.Root) { return false; }
        AuthUserListResponse list = await CallAsync(Rpcs.UserList, new(), stop);

        // A new cluster gets the users of its seed file by itself, although the lost one may have deleted them.
        string[] users = [.. list.Users.Except(check.SeededUsers)];

        // A cluster that is started again with the same settings has the same id, but it has lost its users. If it
        // has locked itself at its start, its root has the same password with another salt.
        bool hasNewRoot = check.InitialRoot != 0 && plan.Root != 0 && check.InitialRoot != plan.Root;
        return hasNewRoot || list.Header.ClusterId != plan.Newest?.Cluster
            ? users.All(static user => user == KvUser.Root)
            : users.Length == 0 && plan.Access.HasFlag(DumpedAccess.OwnLogin);
    }

    /// <summary>Chooses what protects a keyspace that gets none of its backup's credentials.</summary>
    /// <exception cref="CliException">Nothing can, although the keyspace required a login.</exception>
    public async Task<RestoredLogin> LoginAsync(string name, RestorePlan plan, CancellationToken stop)
    {
        DumpedAccess required = plan.Access & DumpedAccess.AnyLogin;
        if (required != DumpedAccess.None && !(await CallAsync(Rpcs.AuthStatus, new(), stop)).Enabled)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"Keyspace {name} required a login, but it would be open here: a restore leaves credentials out, and "
                + "this cluster has no authentication. Nothing was changed. Run 'quorate auth lock' or 'quorate auth "
                + $"enable' first, or add {Flag} to "
                + (required == DumpedAccess.ClusterLogin || plan is EtcdRestorePlan
                    ? "restore the keyspace's own settings, which leave it open."
                    : "restore its users and rights, including any that were revoked since the backup."));
        }

        return name == KeyspaceRules.DefaultName ? RestoredLogin.Untouched
            : required == DumpedAccess.None ? RestoredLogin.AsNew
            : required == DumpedAccess.ClusterLogin && await IsLockedAsync(stop) ? RestoredLogin.AsNew
            : RestoredLogin.Closed;
    }

    private async Task<bool> IsLockedAsync(CancellationToken stop) =>
        _isLocked ??= (await CallAsync(Rpcs.ExposureList, new(), stop)).Locked;

    private Task<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, CancellationToken stop)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        VerbCalls.CallAsync(client, rpc, request, timeout, isWrite: false, stop);
}
