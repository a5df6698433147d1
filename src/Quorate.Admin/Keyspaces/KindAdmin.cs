using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Runs the commands that the kind of a keyspace defines (keyspacepb.Keyspaces/Command).</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="keys">Serves the commands about the cluster's access keys, which default has too.</param>
internal sealed class KindAdmin(ServedKeyspace served, ClusterKeyAdmin keys)
{
    private const int MaxAttempts = 32;

    public ValueTask<RpcResult> Run(KindCommandRequest request, RpcCall call) =>
        Run(request, call, served.Node.AgreedTime.ToUnixTimeMilliseconds(), attempt: 1);

    private static RpcResult Answer(ReadOnlyMemory<byte> reply, params IEnumerable<string> more) =>
        RpcResult.Of(new KindCommandResponse { Payload = UnsafeByteOperations.UnsafeWrap(reply), MoreKeys = { more } });

    private async ValueTask<RpcResult> Run(KindCommandRequest request, RpcCall call, long now, int attempt)
    {
        bool isOfCluster = served.IsDefault && ClusterKeyAdmin.Serves(request.Command);
        DoorKind? kind = served.Member.Kinds.Find(served.Machine);
        bool fits = kind?.Name == request.Kind
            || (request.Kind == KeyspaceRules.DefaultName && ClusterKeyAdmin.Serves(request.Command)); // "user key"
        KindCommand? command = fits ? kind?.Commands.FirstOrDefault(one => one.Name == request.Command) : null;
        KvNeeds needs = isOfCluster || command is { IsForEveryUser: true } ? KvNeeds.User : KvNeeds.Root;
        (IReadView? opened, RpcError? error) =
            await served.Read(ReadLevel.Linearizable, call, allowedOnLearner: false, needs).ConfigureAwait(false);
        using IReadView? view = opened;
        if (view is null) { return error!; }
        if (request is { Command: KeyAdmin.CreateExpiring, HasExpiresInMs: true, ExpiresInMs: 0 })
        {
            return new RpcError(
                GrpcStatus.InvalidArgument, "the key would expire at once; give --expires-in a duration, or 'never'");
        }

        if ((isOfCluster && request.Command != KeyAdmin.List) || request.HasExpiresInMs)
        {
            await ClusterSetUp.WaitForLevelAsync(served.Node, call.Stop).ConfigureAwait(false);
            error = Lifetimes.Objection(served.Node, "cluster-wide and expiring access keys", request.ExpiresInMs);
            if (error is not null) { return error; }
        }

        string sender = SenderOf(view, call);
        long? expires = request.HasExpiresInMs ? now + request.ExpiresInMs : null;
        if (isOfCluster)
        {
            KvUser? user = AuthQueries.User(view, sender);
            (ReadOnlyMemory<byte> list, error) = await keys.RunAsync(OrderOf(user), call.Stop).ConfigureAwait(false);
            return error ?? Answer(list, request.Command == KeyAdmin.List ? KeyspacesWithKeys(view, user) : []);
        }

        if (command is null || served.Node.Keyspaces.Find(served.Shard) is not { } keyspace)
        {
            return new RpcError(
                GrpcStatus.FailedPrecondition,
                $"the keyspace {served.Name} is of the kind {served.Kinds.NameOf(served.Machine)}, which "
                + (request.Kind == KeyspaceRules.DefaultName ? "has no access keys" : "does not have this command")
                + "; choose another keyspace with --keyspace");
        }

        await default(PoolThread);
        try
        {
            ReadOnlyMemory<byte> reply = await command.Serve(
                new KindRequest(served.Node, keyspace, view, request.Payload.Memory, call.Stop)
                {
                    User = request.User,
                    Key = request.Key,
                    Sender = sender,
                    Expires = expires,
                    OnClusterKeys = served.Node.Level >= FeatureLevel.ClusterAccessKeys
                        && ClusterUsers.FindQualified(view, sender) is { } copied
                        ? () => OnClusterKeysAsync(OrderOf(copied.AsUser), call.Stop)
                        : null,
                    IsAdministrator = served.Access.Gate.Check(view, call, KvNeeds.Root) == KvRefusal.None,
                }).ConfigureAwait(false);
            return Answer(reply);
        }
        catch (ClusterKeyException e)
        {
            return e.Error;
        }
        catch (KindCommandException e) when (e.IsOutdated && attempt < MaxAttempts)
        {
            return await Run(request, call, now, attempt + 1).ConfigureAwait(false);
        }
        catch (KindCommandException e)
        {
            // The command may have done a part of its work, so it must not be sent on to another member.
            return e.Outcome is { } outcome
                ? RpcErrors.Of(outcome == RequestOutcome.NoShard ? RequestOutcome.NoLeader : outcome)
                : new RpcError(e.IsDenied ? GrpcStatus.PermissionDenied : GrpcStatus.FailedPrecondition, e.Message);
        }

        KeyOrder OrderOf(KvUser? user) => new(
            request.Command, served.Name, served.IsDefault ? sender : ClusterUser.Shown(sender),
            user?.Password ?? default, request.User, request.Key, request.Payload.ToStringUtf8(), expires);
    }

    private async ValueTask<ReadOnlyMemory<byte>> OnClusterKeysAsync(KeyOrder order, CancellationToken stop)
    {
        (ReadOnlyMemory<byte> reply, RpcError? error) = await keys.RunAsync(order, stop).ConfigureAwait(false);
        return error is null || error == ClusterKeyAdmin.NotOwn || error == ClusterKeyAdmin.NoSuchKey
            ? reply
            : throw new ClusterKeyException(error);
    }

    private IEnumerable<string> KeyspacesWithKeys(IReadView view, KvUser? user)
    {
        UserRights? rights = user is null ? null : UserRights.Of(view, user);
        return served.Node.Keyspaces.All
            .Where(one => served.Member.Kinds.Find(one.Machine)?.Commands.Any(IsList) == true)
            .Select(static one => one.Name).Where(name => rights?.Sees(name) != false);

        static bool IsList(KindCommand command) => command.Name == KeyAdmin.List;
    }

    private string SenderOf(IReadView view, RpcCall call)
    {
        if (!served.AsksForUsers(view)) { return ""; }
        KvCaller caller = served.Access.Gate.Identify(call, view).Caller;
        return (caller.IsCertified ? ClusterUsers.Find(view, caller.User)?.QualifiedName : null) ?? caller.User;
    }

    private sealed class ClusterKeyException(RpcError error) : Exception(error.Message)
    {
        public RpcError Error { get; } = error;
    }
}
