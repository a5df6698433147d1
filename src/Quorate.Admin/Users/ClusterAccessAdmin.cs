using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Locks the cluster, and manages the rights of its roles in keyspaces (accesspb.Access).</summary>
/// <param name="served">The keyspace that is called. It must be the default one, except to set its trust.</param>
/// <param name="users">Replicates the changes.</param>
/// <param name="survey">Asks the members; null if there is no way to.</param>
internal sealed class ClusterAccessAdmin(ServedKeyspace served, UserAdmin users, ExposureSurvey? survey)
{
    /// <summary>The prefix of a request that revokes an exact grant. No grant can have it.</summary>
    public const string NoPrefix = " ";

    private const int MaxListed = 1000;

    private readonly INodeClient _node = served.Node;

    public async ValueTask<RpcResult> SetLock(LockClusterRequest request, RpcCall call)
    {
        if (await ObjectionAsync(call).ConfigureAwait(false) is { } objection) { return objection; }
        ReadResult records =
            await _node.ReadAsync(_node.ClusterShard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        if (records.View is null) { return RpcErrors.Of(records.Outcome); }
        records.View.Dispose();
        var change = new KvCommand.ClusterLock(request.Locked, request.Locked ? 0 : _node.Keyspaces.LockVersion);
        return await ChangeAsync(change, call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> SetTrust(TrustClusterRequest request, RpcCall call)
    {
        if (served.IsDefault) { return RpcErrors.TrustInDefault; }
        if (await LevelObjectionAsync(call).ConfigureAwait(false) is { } objection) { return objection; }
        RpcResult result = await users.Administer(
            new KvCommand.TrustSet(request.Trusted), call,
            static header => new TrustClusterResponse { Header = header }).ConfigureAwait(false);
        return result.Error == RpcErrors.ClusterLocked ? RpcErrors.TrustIsLocked : result;
    }

    public async ValueTask<RpcResult> SetPublic(PublicBucketRequest request, RpcCall call)
    {
        if (await ObjectionAsync(call).ConfigureAwait(false) is { } objection) { return objection; }
        if (_node.Level < FeatureLevel.BucketSettings)
        {
            return RpcErrors.NotEverywhere("public buckets", FeatureLevel.BucketSettings, _node.MemberLevels);
        }

        if (PublicBuckets.ProblemOf(request.Keyspace, request.Bucket) is { } problem)
        {
            return RpcErrors.InvalidGrant(problem);
        }

        if (request.Allowed && _node.Keyspaces.Find(request.Keyspace) is { } keyspace
            && served.Member.Kinds.Find(keyspace.Machine)?.PublicBucketsIn is null)
        {
            return RpcErrors.InvalidGrant($"the keyspace {keyspace.Name} has no buckets; name an S3 keyspace");
        }

        RpcResult result = await users.Administer(
            new KvCommand.PublicBucketSet(request.Keyspace, request.Bucket, request.Allowed), call,
            static header => new AccessResponse { Header = header }).ConfigureAwait(false);
        string? refusal = result.Error == RpcErrors.PermissionNotGranted
            ? "the bucket is not exempt from the lock; 'quorate auth status --user root' lists those that are"
            : result.Error == RpcErrors.TooManyGrants
                ? $"at most {KeyspaceGrant.MaxPerRole} buckets can be exempt from the lock"
            : null;
        return refusal is null ? result : new RpcError(GrpcStatus.FailedPrecondition, refusal);
    }

    public async ValueTask<RpcResult> Grant(KeyspaceGrantRequest request, RpcCall call)
    {
        GrantedRight asked = request.Grant ?? new();
        var grant = new KeyspaceGrant(asked.Keyspace, KeyspaceRights.Parse(asked.Right + asked.Rights), asked.Prefix)
        {
            IsExact = asked.Exact,
        };
        if (await ObjectionAsync(call).ConfigureAwait(false) is { } objection) { return objection; }
        string? problem = asked.Right.Length > 0 && (asked.Rights.Length > 0 || grant.IsNarrow)
            ? "the field 'right' takes only read, readwrite or admin, without an exact name; use only 'rights'"
            : grant.Problem;
        return problem is not null
            ? RpcErrors.InvalidGrant(problem)
            : await SetGrantAsync(request.Role, grant, call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> Revoke(KeyspaceRevokeRequest request, RpcCall call)
    {
        if (await ObjectionAsync(call).ConfigureAwait(false) is { } objection) { return objection; }
        bool isExact = request.ExactName.Length > 0;
        if (isExact && request.Prefix != NoPrefix)
        {
            return RpcErrors.InvalidGrant("with 'exact_name', the field 'prefix' must be one space");
        }

        var none = new KeyspaceGrant(request.Keyspace, KeyspaceRight.None, isExact ? request.ExactName : request.Prefix)
        {
            IsExact = isExact,
        };
        return await SetGrantAsync(request.Role, none, call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> Grants(KeyspaceGrantsRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.ClusterUsersInDefault; }
        (IReadView? view, RpcError? error) = await served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Root).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view)
        {
            if (AuthQueries.Role(view, request.Role) is null) { return RpcErrors.RoleNotFound; }
            var response = new KeyspaceGrantsResponse { Header = served.Header(served.RevisionOf(view)) };
            response.Grants.AddRange(ClusterUsers.GrantsOf(view, request.Role).Select(MessageOf));
            return RpcResult.Of(response);
        }
    }

    private async ValueTask<RpcError?> ObjectionAsync(RpcCall call) =>
        served.IsDefault ? await LevelObjectionAsync(call).ConfigureAwait(false) : RpcErrors.ClusterUsersInDefault;

    private async ValueTask<RpcError?> LevelObjectionAsync(RpcCall call)
    {
        await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false);
        return _node.Level < FeatureLevel.ClusterUsers
            ? RpcErrors.NotEverywhere("cluster-wide users", FeatureLevel.ClusterUsers, _node.MemberLevels)
            : null;
    }

    private async ValueTask<RpcResult> SetGrantAsync(string role, KeyspaceGrant grant, RpcCall call)
    {
        if (grant.Privileges.HasFlag(Privileges.Add) && _node.Level < FeatureLevel.AddPrivilege)
        {
            return RpcErrors.NotEverywhere("grants of the right add", FeatureLevel.AddPrivilege, _node.MemberLevels);
        }

        if (grant.IsNarrow && _node.Level < FeatureLevel.NarrowGrants)
        {
            return RpcErrors.NotEverywhere(
                "exact grants and the rights write and manage", FeatureLevel.NarrowGrants, _node.MemberLevels);
        }

        return await ChangeAsync(new KvCommand.KeyspaceGrantSet(role, grant), call).ConfigureAwait(false);
    }

    private async ValueTask<RpcResult> ChangeAsync(KvCommand.Auth change, RpcCall call)
    {
        RpcResult result = await users.Administer(
            change, call, static header => new AccessResponse { Header = header }).ConfigureAwait(false);
        if (result.Response is not AccessResponse response) { return result; }
        await AddKeyspacesAsync(response, change, call.Stop).ConfigureAwait(false);
        ReadResult read = await _node.ReadAsync(served.Shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return result; }
        KvAuthState state = AuthQueries.State(view);
        response.Enabled = state.IsEnabled;
        ImmutableArray<KvUser> all = AuthQueries.Users(view);
        response.WithoutVerifier.AddRange(
            all.Where(user => LacksVerifier(view, user, state.IsLocked)).Select(NameOf).Take(MaxListed));
        response.ClusterUsers.AddRange(all
            .Where(user => change is KvCommand.ClusterLock && user.Name != KvUser.Root)
            .Where(user => !ClusterUsers.GrantsOf(view, user, state.IsLocked).IsEmpty).Select(NameOf).Take(MaxListed));
        if (change is KvCommand.ClusterLock { IsLocked: true })
        {
            response.PublicBuckets.AddRange(
                PublicBuckets.All(view).Select(static one => $"{one.Keyspace}/{one.Bucket}"));
            await AddAbsentMembersAsync(response, call.Stop).ConfigureAwait(false);
            await AddClosedBucketsAsync(response, call.Stop).ConfigureAwait(false);
        }

        return result;
    }

    // A member that is paused or cut off still seems connected for a while, so each must answer.
    private async ValueTask AddAbsentMembersAsync(AccessResponse response, CancellationToken stop)
    {
        SurveyedMember[] members = survey is null ? [] : await survey.RunAsync(stop).ConfigureAwait(false);
        response.AbsentMembers.AddRange(members
            .Where(static member => member is { Name.Length: > 0, Report: null, IsTooOld: false })
            .Select(static member => member.Name));
    }

    private async ValueTask AddClosedBucketsAsync(AccessResponse response, CancellationToken stop)
    {
        foreach (Keyspace keyspace in _node.Keyspaces.All)
        {
            if (response.ClosedBuckets.Count >= MaxListed || stop.IsCancellationRequested) { return; }
            List<string> buckets = await PublicPolicies.FindAsync(served, keyspace, stop).ConfigureAwait(false);
            response.ClosedBuckets.AddRange(
                buckets.Select(bucket => $"{keyspace.Name}/{bucket}").Except(response.PublicBuckets));
        }
    }

    // Names the keyspaces that the change does not reach, and for the lock the users that all keyspaces have.
    private async ValueTask AddKeyspacesAsync(AccessResponse response, KvCommand.Auth change, CancellationToken stop)
    {
        KeyspaceGrant? grant = (change as KvCommand.KeyspaceGrantSet)?.Grant;
        if (grant is { Right: KeyspaceRight.None }) { return; }
        foreach (Keyspace keyspace in _node.Keyspaces.All.Where(keyspace => grant?.Covers(keyspace.Name) != false))
        {
            if (response.Keyspaces.Count + response.Untrusting.Count >= MaxListed || stop.IsCancellationRequested)
            {
                return;
            }

            KeyspaceLogins? logins =
                await KeyspaceLogins.InspectAsync(_node, served.Kinds, keyspace, stop).ConfigureAwait(false);
            if (logins is { IsUntrusting: true }) { response.Untrusting.Add(keyspace.Name); }
            if (grant is not null || logins is not { OwnUserCount: > 0 }) { continue; }
            response.Keyspaces.Add(
                new OwnUsers { Keyspace = keyspace.Name, Count = logins.OwnUserCount, Names = { logins.OwnUsers } });
        }
    }

    // True if the user has rights in a keyspace whose protocol cannot check all of its logins yet.
    private bool LacksVerifier(IReadView view, KvUser user, bool isLocked)
    {
        DoorKind[] kinds = [.. users.KindsWithoutVerifier(view, user)];
        return kinds.Length > 0 && ClusterUsers.GrantsOf(view, user, isLocked).Any(grant => _node.Keyspaces.All.Any(
            keyspace => grant.Covers(keyspace.Name) && kinds.Any(kind => kind.Machine.Id == keyspace.Machine)));
    }

    private static string NameOf(KvUser user) => user.Name;

    /// <summary>A grant in the form that no earlier release can take for a wider one.</summary>
    public static GrantedRight MessageOf(KeyspaceGrant grant)
    {
        var message = new GrantedRight { Keyspace = grant.Keyspace, Prefix = grant.Prefix };
        if (grant.IsNarrow) { message.Rights = KeyspaceRights.NameOf(grant.Right); }
        else { message.Right = KeyspaceRights.NameOf(grant.Right); }

        if (grant.IsExact) { message.Exact = true; }
        return message;
    }
}
