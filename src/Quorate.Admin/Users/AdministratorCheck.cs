using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Finds out whether a client administers a keyspace other than the one that it calls. A member without a replica asks
/// one that has it. Question: 00 00 | token text | certificate's user text. Answer: u8, 1 for yes.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="options">How tokens are verified.</param>
/// <param name="catalog">The kinds of keyspace.</param>
internal sealed class AdministratorCheck(INodeClient node, AuthOptions options, Catalog catalog)
{
    // No question of GroupDump begins so: it would ask for a group whose number is above int.MaxValue.
    private static ReadOnlySpan<byte> Mark => [0xFF, 0xFF, 0xFF, 0xFF, 0x0F];

    /// <summary>True if another member's question is one for <see cref="AnswerAsync"/>.</summary>
    public static bool IsQuestion(ReadOnlySpan<byte> question) => question.StartsWith(Mark);

    /// <summary>Why the client may not publish a keyspace's data; null if it may.</summary>
    /// <param name="keyspace">Any but the default keyspace.</param>
    /// <param name="call">Its token is one of that keyspace.</param>
    public async ValueTask<RpcError?> ObjectionAsync(Keyspace keyspace, RpcCall call)
    {
        var bytes = new ByteWriter();
        bytes.Raw(Mark);
        bytes.Text(call.Token ?? "");
        bytes.Text(call.CertificateUser ?? "");
        ProposeResult? answer = null;
        if (!node.CanServe(keyspace.Shard) && node.ShardCalls is { } others)
        {
            if (node.Level < FeatureLevel.AdministratorChecks)
            {
                return RpcErrors.NotEverywhere(
                    "logins to keyspaces on other members", FeatureLevel.AdministratorChecks, node.MemberLevels);
            }

            var question = new ShardRequest(
                RpcServer.DoorName, keyspace.Shard, bytes.WrittenMemory, IsRetryable: true);
            answer = await others.CallShardAsync(question, call.Stop).ConfigureAwait(false);
        }

        if (answer is not { } result)
        {
            ShardAnswer own = await AnswerAsync(keyspace.Shard, bytes.WrittenMemory, call.Stop).ConfigureAwait(false);
            result = new(own.Outcome, own.Reply);
        }

        return result.Outcome != RequestOutcome.Done ? RpcErrors.Of(result.Outcome)
            : result.Reply.Span is [1] ? null
            : RpcErrors.AdministratorNeeded(keyspace.Name);
    }

    /// <summary>Answers the question from a linearizable view.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        if (node.Keyspaces.Find(shard) is not { } keyspace) { return new(RequestOutcome.NoShard, default); }
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return new(read.Outcome, default); }
        using (view)
        {
            KvRefusal refusal = GateOf(keyspace).Check(view, CallOf(question.Span, stop), KvNeeds.Root);
            return new(RequestOutcome.Done, new[] { (byte)(refusal == KvRefusal.None ? 1 : 0) });
        }
    }

    private static RpcCall CallOf(ReadOnlySpan<byte> question, CancellationToken stop)
    {
        var reader = new ByteReader(question[Mark.Length..]);
        (string token, string user) = (reader.Text(), reader.Text());
        return new(RequireLeader: false, stop, user.Length > 0 ? user : null, token.Length > 0 ? token : null);
    }

    private AuthGate GateOf(Keyspace keyspace)
    {
        Func<string, (string, long)?>? verify = options.SignedTokens is { } signed
            ? token => signed.Verify(keyspace.Shard, token, node.AgreedTime)
            : null;
        return new(new TokenUses(options.TokenLife), renew: static _ => { }, verify)
        {
            ProtocolUsers = catalog.Find(keyspace.Machine)?.ProtocolUsers,
        };
    }
}
