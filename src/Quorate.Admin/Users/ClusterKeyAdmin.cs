using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>A command of <see cref="KeyAdmin"/> whose sender has logged in to some keyspace.</summary>
/// <param name="Command">The command's name.</param>
/// <param name="Keyspace">That keyspace.</param>
/// <param name="Sender">A user of the cluster. It is empty while default has no authentication.</param>
/// <param name="Password">The sender's stored password, as that keyspace knows it.</param>
/// <param name="User">The owner of a new key. Empty means the sender.</param>
/// <param name="Id">The key's id.</param>
/// <param name="Secret">The secret of a new key.</param>
/// <param name="Expires">When the key is to expire, in Unix milliseconds; null for never.</param>
internal sealed record KeyOrder(
    string Command, string Keyspace, string Sender, ReadOnlyMemory<byte> Password, string User, string Id,
    string Secret, long? Expires)
{
    /// <summary>Returns the command, so that the secret never reaches a log.</summary>
    public override string ToString() => Command;

    public static KeyOrder Read(ref ByteReader from) => new(
        from.Text(), from.Text(), from.Text(), from.Bytes().ToArray(), from.Text(), from.Text(), from.Text(),
        from.VarInt() is > 0 and long time ? time : null);

    public void Write(ByteWriter to)
    {
        to.Text(Command);
        to.Text(Keyspace);
        to.Text(Sender);
        to.Bytes(Password.Span);
        to.Text(User);
        to.Text(Id);
        to.Text(Secret);
        to.VarInt(Expires ?? 0);
    }
}

/// <summary>
/// Manages the <see cref="ClusterKeys"/>. Users manage their own, and the role root manages all. A member without a
/// replica of default asks one that has it. Question: CB FF FF FF 0F | <see cref="KeyOrder"/>. Answer: status u8 |
/// error text | reply bytes.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="spreader">Copies the keys to the keyspaces.</param>
internal sealed class ClusterKeyAdmin(INodeClient node, UserSpreader spreader)
{
    /// <summary>The key does not exist, or the sender may not see it.</summary>
    public static readonly RpcError NoSuchKey = Refusal(
        "the access key does not exist; see 'quorate user key list', and add --keyspace for a key of one keyspace");

    /// <summary>The sender has asked for a key of another user without the role root.</summary>
    public static readonly RpcError NotOwn =
        new(GrpcStatus.PermissionDenied, "only an administrator can create an access key for another user");

    // No question of GroupDump begins so: it would ask for a group whose number is above int.MaxValue.
    private static ReadOnlySpan<byte> Mark => [0xCB, 0xFF, 0xFF, 0xFF, 0x0F];

    /// <summary>True for the name of a command that this class serves.</summary>
    public static bool Serves(string command) =>
        command is KeyAdmin.Create or KeyAdmin.CreateExpiring or KeyAdmin.List or KeyAdmin.Expire or KeyAdmin.Delete;

    /// <summary>True if another member's question is one for <see cref="AnswerAsync"/>.</summary>
    public static bool IsQuestion(ReadOnlySpan<byte> question) => question.StartsWith(Mark);

    /// <summary>Runs a command, and returns its list of <see cref="KeyInfo"/>.</summary>
    public async ValueTask<(ReadOnlyMemory<byte> Reply, RpcError? Error)> RunAsync(
        KeyOrder order, CancellationToken stop)
    {
        if (!node.CanServe(ShardId.First) && node.ShardCalls is { } others)
        {
            var question = new ByteWriter();
            question.Raw(Mark);
            order.Write(question);
            var request =
                new ShardRequest(RpcServer.DoorName, ShardId.First, question.WrittenMemory, IsRetryable: false);
            if (await others.CallShardAsync(request, stop).ConfigureAwait(false) is { } answer)
            {
                if (answer.Outcome != RequestOutcome.Done) { return (default, ErrorOf(answer.Outcome)); }
                var from = new ByteReader(answer.Reply.Span);
                var error = new RpcError((GrpcStatus)from.U8(), from.Text());
                return (from.Bytes().ToArray(), error.Message.Length > 0 ? error : null);
            }
        }

        return await RunHereAsync(order, stop).ConfigureAwait(false);
    }

    /// <summary>Answers another member.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var from = new ByteReader(question.Span[Mark.Length..]);
        var order = KeyOrder.Read(ref from);
        if (!from.AtEnd || !node.CanServe(ShardId.First)) { return new(RequestOutcome.NoShard, default); }
        (ReadOnlyMemory<byte> reply, RpcError? error) = await RunHereAsync(order, stop).ConfigureAwait(false);
        var answer = new ByteWriter();
        answer.U8((byte)(error?.Status ?? default));
        answer.Text(error?.Message ?? "");
        answer.Bytes(reply.Span);
        return new(RequestOutcome.Done, answer.WrittenMemory);
    }

    private static RpcError Refusal(string message) => new(GrpcStatus.FailedPrecondition, message);

    // The keyspace that was called is here, so the call must not be sent on to another member.
    private static RpcError ErrorOf(RequestOutcome outcome) =>
        RpcErrors.Of(outcome == RequestOutcome.NoShard ? RequestOutcome.NoLeader : outcome);

    private static KeyInfo Describe(AccessKey key, long now, bool exists = true) =>
        KeyInfo.Of(key with { User = ClusterUser.Qualified(key.User), IsOfCluster = true }, now, exists);

    private async ValueTask<(ReadOnlyMemory<byte> Reply, RpcError? Error)> RunHereAsync(
        KeyOrder order, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(ShardId.First, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return (default, ErrorOf(read.Outcome)); }
        await default(PoolThread);

        // The keyspace's copy may be stale, and the name may belong to another user by now.
        (KvAuthState state, KvUser? sender) = (AuthQueries.State(view), AuthQueries.User(view, order.Sender));
        if (state.IsEnabled && !HasPassword(sender) && !HasPassword(sender?.WithOldPassword()))
        {
            return (default, RpcErrors.Of(KvRefusal.InvalidAuthToken));
        }

        bool isRoot = !state.IsEnabled || sender!.IsRoot;
        List<AccessKey> visible = ClusterKeys.All(view).FindAll(key => isRoot || key.User == order.Sender);
        long now = node.AgreedTime.ToUnixTimeMilliseconds();
        if (order.Command == KeyAdmin.List)
        {
            return (KeyInfo.Write(visible.ConvertAll(key => Describe(key, now))), null);
        }

        AccessKey? old = visible.Find(key => key.Id == order.Id);
        string owner = order.User.Length > 0 ? order.User : order.Sender;
        (AccessKey? next, KeyAction action) = order.Command switch
        {
            KeyAdmin.Delete => (old, KeyAction.Delete),
            KeyAdmin.Expire => (old?.Expiring(order.Expires), KeyAction.Update),
            _ => (new AccessKey(order.Id, order.Secret, owner, Created: old?.Created ?? now).Expiring(order.Expires),
                KeyAction.Add),
        };
        if (next is null) { return (default, NoSuchKey); }
        RpcError? error = action != KeyAction.Add ? null
            : !KeyFormat.IsId(next.Id) || !KeyFormat.IsSecret(next.Secret) ? Refusal(KeyFormat.Rules)
            : owner.Length == 0 ? Refusal("authentication is disabled, so name the user: quorate user key create USER")
            : !isRoot && owner != order.Sender ? NotOwn
            : !isRoot && old is null && visible.Count >= KeyAdmin.MaxOwnKeys ? Refusal(KeyAdmin.TooManyOwn)
            : old?.Expires is not null && next.Expires is null ? Refusal(KeyAdmin.HasExpiry)
            : null;

        // A repeated creation changes nothing, so that it does not outdate its keyspace's view again.
        if (error is null && !(action == KeyAction.Add && old is not null
            && (old.User, old.Secret, old.Expires) == (next.User, next.Secret, next.Expires)))
        {
            var caller = new KvCaller(KvCredential.Token, order.Sender, state.Revision);
            error = await ProposeAsync(new(next, action), caller, stop).ConfigureAwait(false);
        }

        error ??= await SpreadAsync(order, action, stop).ConfigureAwait(false);
        return (error is null ? KeyInfo.Write(Describe(next, now, action != KeyAction.Delete)) : default, error);

        bool HasPassword(KvUser? user) => user?.Password.Span.SequenceEqual(order.Password.Span) == true;
    }

    private async ValueTask<RpcError?> ProposeAsync(KvCommand.AccessKeySet set, KvCaller caller, CancellationToken stop)
    {
        ProposeResult result = await node.ProposeAsync(ShardId.First, set.From(caller), stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { return ErrorOf(result.Outcome); }
        KvRefusal refusal = KvReply.TryDecode(result.Reply, out KvReply? reply)
            ? (reply as KvReply.Refused)?.Refusal ?? KvRefusal.None
            : KvRefusal.Malformed;
        return refusal switch
        {
            KvRefusal.None => null,
            KvRefusal.PermissionNotGranted => NoSuchKey,
            KvRefusal.UserExists => Refusal(KeyAdmin.IdExists),
            KvRefusal.UserNotFound => Refusal("the cluster has no such user; create one with 'quorate user create'"),
            KvRefusal.TooManyGrants => Refusal($"the cluster has {AccessKey.MaxCount} access keys; delete one first"),
            _ => RpcErrors.Of(refusal),
        };
    }

    // After an error, the client would discard the secret of a new key. So only the called keyspace must have that key.
    private async ValueTask<RpcError?> SpreadAsync(KeyOrder order, KeyAction action, CancellationToken stop)
    {
        RpcError? late = await spreader.SpreadAsync(stop).ConfigureAwait(false);
        return late is not null && action == KeyAction.Add
            ? await spreader.SpreadAsync(stop, only: order.Keyspace).ConfigureAwait(false)
            : late;
    }
}
