using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Runs the commands that the kind of a keyspace defines (keyspacepb.Keyspaces/Command).</summary>
/// <param name="served">The keyspace that is called.</param>
internal sealed class KindAdmin(ServedKeyspace served)
{
    private const int MaxAttempts = 32;

    public async ValueTask<RpcResult> Run(KindCommandRequest request, RpcCall call, int attempt = 1)
    {
        DoorKind? kind = served.Member.Kinds.Find(served.Machine);
        KindCommand? command =
            kind?.Name == request.Kind ? kind.Commands.FirstOrDefault(one => one.Name == request.Command) : null;
        KvNeeds needs = command is { IsForEveryUser: true } ? KvNeeds.User : KvNeeds.Root;
        (IReadView? opened, RpcError? error) =
            await served.Read(ReadLevel.Linearizable, call, allowedOnLearner: false, needs).ConfigureAwait(false);
        using IReadView? view = opened;
        if (view is null) { return error!; }
        if (command is null || served.Node.Keyspaces.Find(served.Shard) is not { } keyspace)
        {
            return new RpcError(
                GrpcStatus.FailedPrecondition,
                $"the keyspace {served.Name} is of the kind {served.Kinds.NameOf(served.Machine)}, which "
                + "does not have this command; choose another keyspace with --keyspace");
        }

        await default(PoolThread);
        try
        {
            ReadOnlyMemory<byte> reply = await command.Serve(
                new KindRequest(served.Node, keyspace, view, request.Payload.Memory, call.Stop)
                {
                    User = request.User,
                    Key = request.Key,
                    Sender = SenderOf(view, call),
                    IsAdministrator = served.Access.Gate.Check(view, call, KvNeeds.Root) == KvRefusal.None,
                }).ConfigureAwait(false);
            return RpcResult.Of(new KindCommandResponse { Payload = UnsafeByteOperations.UnsafeWrap(reply) });
        }
        catch (KindCommandException e) when (e.IsOutdated && attempt < MaxAttempts)
        {
            return await Run(request, call, attempt + 1).ConfigureAwait(false);
        }
        catch (KindCommandException e)
        {
            // The command may have done a part of its work, so it must not be sent on to another member.
            return e.Outcome is { } outcome
                ? RpcErrors.Of(outcome == RequestOutcome.NoShard ? RequestOutcome.NoLeader : outcome)
                : new RpcError(e.IsDenied ? GrpcStatus.PermissionDenied : GrpcStatus.FailedPrecondition, e.Message);
        }
    }

    private string SenderOf(IReadView view, RpcCall call)
    {
        if (!served.AsksForUsers(view)) { return ""; }
        KvCaller caller = served.Access.Gate.Identify(call, view).Caller;
        return (caller.IsCertified ? ClusterUsers.Find(view, caller.User)?.QualifiedName : null) ?? caller.User;
    }
}
