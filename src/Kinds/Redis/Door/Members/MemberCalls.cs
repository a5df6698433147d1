using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Asks the other members that serve a keyspace about their clients. These are the members with a replica of its first
/// shard: any other member hands its connections to one of them. A member that does not answer is left out.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="node">This member.</param>
internal sealed class MemberCalls(RedisKeyspace keyspace, INodeClient node)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SilentTimeout = TimeSpan.FromMilliseconds(250);

    // Members whose last call timed out. Until one of them answers again, it delays other commands only briefly.
    private readonly ConcurrentDictionary<NodeId, bool> _silent = new();

    /// <summary>False as long as a member runs a release in which each member answers for itself.</summary>
    public bool AreOneRedis => node.Level >= FeatureLevel.ClusterWideRedisClients;

    /// <summary>Runs a client's command at this member and, at a standalone port, at all others.</summary>
    /// <returns>What <see cref="MemberParts"/> wrote at each member, starting with this one.</returns>
    public async ValueTask<List<ReadOnlyMemory<byte>>> GatherAsync(RedisSession session, Arguments words)
    {
        var others = AskAllAsync(session, QueryCode.Command, words, clientId: session.Id);
        ReadOnlyMemory<byte> own = await MemberParts.RunAsync(keyspace, words, node.Node, session.Id)
            .ConfigureAwait(false);
        return [own, .. (await others.ConfigureAwait(false)).Select(static answer => answer.Reply)];
    }

    /// <summary>Runs a command whose part at each member is a number, and adds the numbers.</summary>
    public async ValueTask<long> SumAsync(RedisSession session, Arguments words) =>
        (await GatherAsync(session, words).ConfigureAwait(false))
        .Sum(static part => (long)new ByteReader(part.Span).VarUInt());

    /// <summary>Finds the other member that serves a client, for a command that names the client.</summary>
    public async ValueTask<NodeId?> FindClientAsync(RedisSession session, Arguments words, long clientId)
    {
        var answers = await AskAllAsync(session, QueryCode.FindClient, words, clientId).ConfigureAwait(false);
        return answers.Where(static answer => answer.Reply.Span is [1])
            .Select(static answer => (NodeId?)answer.Member).FirstOrDefault();
    }

    /// <summary>Asks all other members at once.</summary>
    /// <param name="query">Makes the query for each member.</param>
    public async Task<List<(NodeId Member, ReadOnlyMemory<byte> Reply)>> AskAllAsync(Func<NodeId, MemberQuery> query)
    {
        var answers = new List<(NodeId, ReadOnlyMemory<byte>)>();
        var calls = Others().Select(member => (member, AskBrieflyAsync(member, query(member)))).ToArray();
        foreach ((NodeId member, Task<ReadOnlyMemory<byte>?> call) in calls)
        {
            if (await call.ConfigureAwait(false) is { } reply) { answers.Add((member, reply)); }
        }

        return answers;
    }

    /// <summary>Asks one member. Returns null if it does not answer in time.</summary>
    public async Task<ReadOnlyMemory<byte>?> AskAsync(NodeId member, MemberQuery query)
    {
        if (!keyspace.TryFind(out ShardId shard, out _)) { return null; }
        using var timeout = new CancellationTokenSource(Timeout, keyspace.Scheduler);
        long begun = keyspace.Scheduler.GetTimestamp();
        var result =
            await keyspace.ShardClient.QueryMemberAsync(member, shard, query, timeout.Token).ConfigureAwait(false);
        if (result.IsDone)
        {
            _silent.TryRemove(member, out _);
            return result.Value;
        }

        if (keyspace.Scheduler.GetElapsedTime(begun) > SilentTimeout) { _silent[member] = true; }
        return null;
    }

    /// <inheritdoc cref="INodeClient.IsConnectedTo"/>
    public bool IsConnectedTo(NodeId member) => node.IsConnectedTo(member);

    /// <summary>Lists the other members that serve the keyspace.</summary>
    public IEnumerable<NodeId> Others() =>
        AreOneRedis && keyspace.TryFind(out ShardId shard, out _) && node.StatusOf(shard) is { } status
            ? status.Members.Select(static place => place.Node).Where(member => member != node.Node).Distinct()
            : [];

    /// <summary>Lists <see cref="Others"/>, and then the reachable members that forward their clients.</summary>
    public IEnumerable<NodeId> OthersWithForwarders() =>
        Others().Union(node.ConnectedPeers().OrderBy(static member => member.Value));

    private async Task<List<(NodeId Member, ReadOnlyMemory<byte> Reply)>> AskAllAsync(
        RedisSession session, QueryCode code, Arguments words, long clientId)
    {
        if (!session.AnswersForCluster || session.User is not { } user) { return []; }
        var body = new ByteWriter();
        body.U64(node.Node.Value);
        body.VarInt(clientId);
        body.Text(user.Name);
        body.VarUInt(user.Made);
        body.Bool(session.Access.IsNew);
        words.Write(body);
        return await AskAllAsync(_ => new(keyspace, code, body.WrittenMemory)).ConfigureAwait(false);
    }

    /// <summary>Asks one member, and waits only briefly if its last call timed out.</summary>
    /// <remarks>The call goes on after the wait has ended, so that a late answer clears the mark.</remarks>
    public async Task<ReadOnlyMemory<byte>?> AskBrieflyAsync(NodeId member, MemberQuery query)
    {
        Task<ReadOnlyMemory<byte>?> call = AskAsync(member, query);
        Task wait = call.WaitAsync(_silent.ContainsKey(member) ? SilentTimeout : Timeout, keyspace.Scheduler);
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompleted) { return await call.ConfigureAwait(false); }
        _silent[member] = true;
        return null;
    }
}
