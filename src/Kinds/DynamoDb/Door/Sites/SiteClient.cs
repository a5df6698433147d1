using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.Node;
using Quorate.Replication;
using ReadResult = Quorate.DynamoDb.Machine.Reads.ReadResult;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Chooses among the sites of a keyspace, and brings questions to them. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class SiteClient(TableKeyspace keyspace)
{
    /// <summary>How long a request waits for R or W sites. It leaves a region the time for an election.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private readonly ConcurrentDictionary<ShardId, LocalSite> _local = new();
    private readonly ConcurrentDictionary<ShardId, NodeId> _leaders = new();
    private readonly INodeClient _node = keyspace.Node;

    public static ReadOnlyMemory<byte> Question(SiteQuestion kind, Action<ByteWriter> write)
    {
        var question = new ByteWriter();
        question.U8((byte)kind);
        write(question);
        return question.WrittenMemory;
    }

    /// <summary>Returns this member's replica of a site.</summary>
    public LocalSite Local(ShardId site)
    {
        if (_local.TryGetValue(site, out LocalSite? known)) { return known; }
        foreach (ShardId old in _local.Keys)
        {
            if (_node.Keyspaces.Find(old) is null && _local.TryRemove(old, out LocalSite? gone)) { gone.Dispose(); }
        }

        return _local.GetOrAdd(site, static (shard, owner) => new(owner, shard), keyspace);
    }

    /// <summary>Returns the sites that this member hears, the nearest first.</summary>
    /// <param name="map">The keyspace.</param>
    /// <param name="preferred">A site that comes first. The others then follow in one order on all members.</param>
    public List<ShardId> Heard(Keyspace map, ShardId? preferred = null) =>
    [
        .. map.Sites.Where(site => _node.ReachesQuorumOf(site.Shard))
            .OrderBy(site => preferred is { } first
                ? unchecked(site.Shard.Value - first.Value)
                : (ulong)DistanceOf(site))
            .Select(static site => site.Shard),
    ];

    /// <summary>Asks the members of a site in turn. It never repeats a command that may have been proposed.</summary>
    public async Task<QueryResult<ReadOnlyMemory<byte>>> AskAsync(
        ShardId site, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var kind = (SiteQuestion)question.Span[0];
        var query = new SiteQuery(this, kind, question[1..]);
        QueryResult<ReadOnlyMemory<byte>> result;
        if (_node.CanServe(site))
        {
            result = await keyspace.ShardClient.QueryHereAsync(site, query, stop: stop).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.NoShard || !LocalSite.NeedsLeader(kind)) { return result; }
        }

        (result, NodeId member) = await keyspace.ShardClient
            .QueryHoldersAsync(site, query, _leaders.GetValueOrDefault(site), stop).ConfigureAwait(false);
        if (result.IsDone && LocalSite.NeedsLeader(kind)) { _leaders[site] = member; }
        return result;
    }

    /// <summary>Runs a read at a site, and encodes it only for another member. Returns null if that fails.</summary>
    public async ValueTask<ReadResult?> ReadAsync(ShardId site, TableRead read, SiteDemand? demand = null)
    {
        if (demand is null && _node.CanServe(site))
        {
            return await Local(site).ReadAsync(read, forwarded: null, default).ConfigureAwait(false);
        }

        ReadOnlyMemory<byte> question =
            demand?.Question(SiteQuestion.ReadAfter, read.Write) ?? Question(SiteQuestion.Read, read.Write);
        QueryResult<ReadOnlyMemory<byte>> answer = await AskAsync(site, question, default).ConfigureAwait(false);
        return answer.IsDone ? ReadResult.Decode(answer.Value.Span) : null;
    }

    /// <summary>Waits for enough answers that are not null, for all answers, or for the timeout.</summary>
    public async Task<List<T>> GatherAsync<T>(IEnumerable<Task<T?>> questions, int enough)
        where T : class
    {
        long start = keyspace.Scheduler.GetTimestamp();
        List<Task<T?>> pending = [.. questions];
        List<T> answers = [];
        while (answers.Count < enough && pending.Count > 0
            && Timeout - keyspace.Scheduler.GetElapsedTime(start) is { TotalMilliseconds: >= 1 } left)
        {
            await ((Task)Task.WhenAny(pending)).WaitAsync(left, keyspace.Scheduler)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (Task<T?> done in pending.FindAll(static task => task.IsCompleted))
            {
                pending.Remove(done);
                if (await done.ConfigureAwait(false) is { } answer) { answers.Add(answer); }
            }
        }

        return answers;
    }

    private int DistanceOf(KeyspaceSite site) =>
        _node.CanServe(site.Shard) ? 0 : site.Region.Length > 0 && site.Region == _node.Zone.Split('/')[0] ? 1 : 2;
}
