using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>
/// What a reset asks of other members. A question is F0 FF FF FF 0F | topic u8 | body. Only members that allow
/// resets agree, propose or catch up.
/// </summary>
internal static class ResetCalls
{
    private const byte Consent = 1;
    private const byte Propose = 2;
    private const byte CatchUp = 3;
    private const byte Clients = 4;

    // A test may have paused a member.
    private static readonly TimeSpan MaxCatchUp = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(1);

    private static ReadOnlySpan<byte> Prefix => [0xF0, 0xFF, 0xFF, 0xFF, 0x0F];

    public static bool IsQuestion(ReadOnlySpan<byte> question) => question.StartsWith(Prefix);

    /// <summary>Returns false if any member refuses resets, true if most voters allow them, or else null.</summary>
    public static async Task<bool?> HasConsentAsync(INodeClient node, CancellationToken stop)
    {
        ShardMember[] members;
        using (IReadView? view = (await node.ReadAsync(node.ClusterShard, ReadLevel.Local, stop)
            .ConfigureAwait(false)).View)
        {
            if (view is null) { return null; }
            members = [.. ShardMembers.Read(view)];
        }

        NodeId[] others = [.. members.Select(static one => one.Node).Where(one => one != node.Node).Distinct()];
        using CancellationTokenSource limit = node.Time.CreateTimeout(MaxSilence, stop);
        Task<ProposeResult>[] questions = [.. AskAll(node, others, Consent, limit.Token)];
        Task all = Task.WhenAll(questions);
        await all.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        HashSet<NodeId> agreed = [node.Node];
        foreach ((NodeId member, Task<ProposeResult> question) in others.Zip(questions))
        {
            if (!question.IsCompletedSuccessfully) { continue; }
            if (await question.ConfigureAwait(false) is not { Outcome: RequestOutcome.Done } answer) { continue; }
            if (answer.Reply.IsEmpty) { return false; }
            agreed.Add(member);
        }

        NodeId[] voters = [.. members.Where(static one => !one.IsLearner).Select(static one => one.Node)];
        return 2 * voters.Count(agreed.Contains) > voters.Length ? true : null;
    }

    /// <summary>Returns the connected clients by keyspace. Those of a silent member count as gone.</summary>
    public static async Task<ILookup<string, string>> ClientsAsync(
        INodeClient node, ResetTarget target, CancellationToken stop)
    {
        using CancellationTokenSource limit = node.Time.CreateTimeout(MaxSilence, stop);
        Task<ProposeResult>[] questions = [.. AskAll(node, node.ConnectedPeers(), Clients, limit.Token)];
        Task answers = Task.WhenAll(questions);
        await answers.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        HashSet<(string Keyspace, string Client)> all = [.. target.Clients()];
        foreach (Task<ProposeResult> question in questions.Where(static one => one.IsCompletedSuccessfully))
        {
            ReadOnlyMemory<byte> reply = (await question.ConfigureAwait(false)).Reply;
            for (var from = new ByteReader(reply.Span); from.Remaining > 0 && !from.Failed;)
            {
                all.Add((from.Text(), from.Text()));
            }
        }

        return all.ToLookup(static one => one.Keyspace, static one => one.Client);
    }

    /// <summary>Proposes a command to any shard. The reply is empty if none has come.</summary>
    public static async Task<ReadOnlyMemory<byte>> ProposeAsync(
        INodeClient node, ShardId shard, ResetCommand command, CancellationToken stop)
    {
        ProposeResult? result = node.CanServe(shard) || node.ShardCalls is not { } others
            ? await node.ProposeAsync(shard, command.Encode(), stop).ConfigureAwait(false)
            : await others.CallShardAsync(RequestOf(shard, [Propose, .. command.Encode()]), stop).ConfigureAwait(false);
        return result is { Outcome: RequestOutcome.Done } done ? done.Reply : default;
    }

    /// <summary>Lets all replicas apply the reset, because some protocols read without asking the leader.</summary>
    public static async Task CatchUpAllAsync(INodeClient node, CancellationToken stop)
    {
        using CancellationTokenSource limit = node.Time.CreateTimeout(MaxCatchUp, stop);
        Task[] all = [CatchUpAsync(node, limit.Token), .. AskAll(node, node.ConnectedPeers(), CatchUp, limit.Token)];
        await Task.WhenAll(all).WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public static async ValueTask<ShardAnswer> AnswerAsync(
        INodeClient node, ResetTarget target, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ReadOnlyMemory<byte> body = question[Prefix.Length..];
        if (body.Span is [Propose, .. var command] && ResetCommand.Is(command))
        {
            ProposeResult result = await node.ProposeAsync(shard, body[1..], stop).ConfigureAwait(false);
            return new(result.Outcome, result.Reply);
        }

        if (body.Span is [Clients])
        {
            var clients = new ByteWriter();
            foreach ((string keyspace, string client) in target.Clients())
            {
                clients.Text(keyspace);
                clients.Text(client);
            }

            return new(RequestOutcome.Done, clients.WrittenMemory);
        }

        if (body.Span is [CatchUp]) { await CatchUpAsync(node, stop).ConfigureAwait(false); }
        return new(RequestOutcome.Done, new byte[] { 1 });
    }

    private static Task CatchUpAsync(INodeClient node, CancellationToken stop) => Task.WhenAll(
        node.Keyspaces.All.SelectMany(static one => one.Shards).Concat([ShardId.First, node.ClusterShard])
            .Where(node.CanServe).Select(async shard =>
                (await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false)).View?.Dispose()));

    private static IEnumerable<Task<ProposeResult>> AskAll(
        INodeClient node, IEnumerable<NodeId> members, byte topic, CancellationToken stop) =>
        members.Select(one =>
            node.ShardCalls!.CallMemberAsync(one, RequestOf(ShardRequest.NoShard, [topic]), stop).AsTask());

    private static ShardRequest RequestOf(ShardId shard, byte[] body) =>
        new(RpcServer.DoorName, shard, (byte[])[.. Prefix, .. body], IsRetryable: true);
}
