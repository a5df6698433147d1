using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>
/// Reads and replaces a keyspace's copy of the cluster's users, on this member or on one that has a replica. A question
/// is FE FF FF FF 0F | topic u8 | body.
/// </summary>
internal static class AccessQuestions
{
    private const byte MarkTopic = 1;
    private const byte CopyTopic = 2;
    private const byte LoginsTopic = 3;
    private const byte PoliciesTopic = 4;

    // No question of GroupDump begins so: it would ask for a group whose number is above int.MaxValue.
    private static ReadOnlySpan<byte> Prefix => [0xFE, 0xFF, 0xFF, 0xFF, 0x0F];

    /// <summary>True if another member's question is one for <see cref="AnswerAsync"/>.</summary>
    public static bool IsQuestion(ReadOnlySpan<byte> question) => question.StartsWith(Prefix);

    /// <summary>The mark of a replica, which may be stale; null if no replica answers.</summary>
    public static async ValueTask<AccessVersion?> MarkAsync(INodeClient node, ShardId shard, CancellationToken stop)
    {
        if (node.AccessVersionOf(shard) is { } own) { return own; }
        if (await AskAsync(node, shard, [MarkTopic], stop).ConfigureAwait(false) is not { } reply)
        {
            return node.AccessVersionOf(shard);
        }

        var reader = new ByteReader(reply.Span);
        return AccessVersion.Read(ref reader);
    }

    /// <summary>Proposes a copy. Returns true if the keyspace has it afterwards.</summary>
    public static async ValueTask<bool> CopyAsync(
        INodeClient node, ShardId shard, KvCommand.UsersCopy copy, CancellationToken stop)
    {
        var plain = new ByteWriter();
        copy.Encode(plain);
        var command = new ByteWriter(plain.Length + 16);
        KvCommand.EncodeFrom(command, KvCaller.Member, plain.Written);
        ReadOnlyMemory<byte>? reply = node.AccessVersionOf(shard) is null
            ? await AskAsync(node, shard, [CopyTopic, .. command.Written], stop).ConfigureAwait(false)
            : ReplyOf(await node.ProposeAsync(shard, command.WrittenMemory, stop).ConfigureAwait(false));
        return reply is { } bytes && KvReply.TryDecode(bytes, out KvReply? decoded) && decoded is KvReply.AuthDone;
    }

    /// <summary>Asks another member for what <see cref="KeyspaceLogins"/> has.</summary>
    public static ValueTask<ReadOnlyMemory<byte>?> LoginsAsync(
        INodeClient node, ShardId shard, CancellationToken stop) => AskAsync(node, shard, [LoginsTopic], stop);

    /// <summary>Asks another member for the answer of <see cref="PublicPolicies"/>.</summary>
    public static ValueTask<ReadOnlyMemory<byte>?> PoliciesAsync(
        INodeClient node, ShardId shard, CancellationToken stop) => AskAsync(node, shard, [PoliciesTopic], stop);

    /// <summary>Answers another member.</summary>
    public static async ValueTask<ShardAnswer> AnswerAsync(
        ServedKeyspace served, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        INodeClient node = served.Node;
        ReadOnlyMemory<byte> body = question[Prefix.Length..];
        var reply = new ByteWriter();
        if (body.Span is [CopyTopic, ..])
        {
            ProposeResult result = await node.ProposeAsync(shard, body[1..], stop).ConfigureAwait(false);
            return new(result.Outcome, result.Reply);
        }

        if (body.Span is [MarkTopic]) { node.AccessVersionOf(shard)?.Write(reply); }
        else if (body.Span is [LoginsTopic] && node.Keyspaces.Find(shard) is { } keyspace)
        {
            (await KeyspaceLogins.ReadHereAsync(node, served.Kinds, keyspace, stop).ConfigureAwait(false))
                ?.Write(reply);
        }
        else if (body.Span is [PoliciesTopic] && node.Keyspaces.Find(shard) is { } asked)
        {
            await PublicPolicies.AnswerAsync(served, asked, reply, stop).ConfigureAwait(false);
        }

        return new(reply.Length > 0 ? RequestOutcome.Done : RequestOutcome.NoShard, reply.WrittenMemory);
    }

    // Every question may be repeated, since a copy takes effect only once.
    private static async ValueTask<ReadOnlyMemory<byte>?> AskAsync(
        INodeClient node, ShardId shard, byte[] body, CancellationToken stop)
    {
        if (node.ShardCalls is not { } others || node.Level < FeatureLevel.ClusterUsers) { return null; }
        byte[] question = [.. Prefix, .. body];
        var request = new ShardRequest(RpcServer.DoorName, shard, question, IsRetryable: true);
        return ReplyOf(await others.CallShardAsync(request, stop).ConfigureAwait(false));
    }

    private static ReadOnlyMemory<byte>? ReplyOf(ProposeResult? result) =>
        result is { Outcome: RequestOutcome.Done } done ? done.Reply : default(ReadOnlyMemory<byte>?);
}
