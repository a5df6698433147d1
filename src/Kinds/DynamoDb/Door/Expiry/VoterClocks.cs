using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Machine;
using Quorate.Node;

namespace Quorate.DynamoDb.Door.Expiry;

/// <summary>
/// Finds a time that a majority of clocks has reached, so that a minority of wrong ones cannot delete items. The node
/// knows it from <see cref="FeatureLevel.AgreedTime"/> on. During an upgrade, the shard's voters are asked here.
/// </summary>
internal sealed class VoterClocks(ShardClient client, TimeProvider clock)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>This member's time in Unix seconds.</summary>
    public long Own => ClockQuery.SecondsOf(clock);

    /// <summary>Returns the latest time that a majority has reached. A voter that did not answer counts as 0.</summary>
    public static long Majority(long[] times) => times.OrderDescending().ElementAtOrDefault(times.Length / 2);

    /// <summary>Returns a time that a majority of the voters has reached, or 0 if too few answer.</summary>
    public async Task<long> AgreeAsync(ShardId shard)
    {
        INodeClient node = client.Node;
        if (node.Level >= FeatureLevel.AgreedTime) { return node.MajorityReachedTime.ToUnixTimeSeconds(); }
        if (node.StatusOf(shard) is not { } status) { return 0; }
        using var timeout = new CancellationTokenSource(Timeout, clock);
        IEnumerable<NodeId> voters = status.Members.Select(static member => member.Node).Except(status.Learners);
        Task<long[]> times = Task.WhenAll(voters.Select(voter => AskAsync(voter, shard, timeout.Token)));
        return Majority(await times.ConfigureAwait(false));
    }

    private async Task<long> AskAsync(NodeId voter, ShardId shard, CancellationToken timeout) =>
        (await client.QueryMemberAsync(voter, shard, new ClockQuery(clock), timeout).ConfigureAwait(false)).Value;
}

/// <summary>Asks for a member's time in Unix seconds.</summary>
internal sealed class ClockQuery(TimeProvider clock) : ShardQuery<long>(Code, consistency: null)
{
    public const byte Code = 0x30;

    public static long SecondsOf(TimeProvider clock) => Math.Max(0, clock.GetUtcNow().ToUnixTimeSeconds());

    public override ValueTask<QueryResult<long>> RunAsync(QuerySource source) => new(Done(SecondsOf(clock)));

    protected override void WriteAnswer(long answer, ByteWriter to) => to.Natural(answer);

    protected override long ReadAnswer(ref ByteReader from) => from.Natural();
}
