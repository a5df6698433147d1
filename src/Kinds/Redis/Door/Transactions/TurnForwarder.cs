using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Sends the turns on <see cref="BusyKeys"/> to the leader of the first shard. There the jobs of all members share
/// commits instead of aborting each other. Thread-safe.
/// </summary>
/// <remarks>
/// That member announces each attempt with its results, and begins it only if this one agrees. If the call breaks, this
/// member stops agreeing, and asks the last attempt's coordinator. The jobs thus run once, and get their replies.
/// </remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class TurnForwarder(RedisKeyspace keyspace)
{
    private const int MaxTurns = 64;

    private readonly Dictionary<ulong, SentTurn> _sent = [];
    private int _guests;

    /// <summary>Runs jobs as one transaction. Returns null if nothing has happened, and they must run here.</summary>
    public async ValueTask<CommitResult?> TryRunAsync(CrossSlotJob[] jobs)
    {
        if (keyspace.Node.Level < FeatureLevel.RedisForwardedDrafts
            || keyspace.Sharded is not { } sharded || !AreWorthSending(jobs)
            || keyspace.Node.StatusOf(sharded.Shard) is not { LeaderNode: var leader }
            || leader == NodeId.None || leader == keyspace.Node.Node)
        {
            return null;
        }

        var turn = new SentTurn(keyspace.Scheduler.NextRandom(), jobs);
        lock (_sent)
        {
            if (_guests > 0 || _sent.Count == MaxTurns || !_sent.TryAdd(turn.Ticket, turn)) { return null; }
        }

        ReadOnlyMemory<byte> answer;
        try
        {
            answer = await SendAsync(turn, leader, sharded.Shard).ConfigureAwait(false);
        }
        finally
        {
            lock (_sent) { _sent.Remove(turn.Ticket); }
        }

        await new ThreadChange(keyspace.Scheduler.HasThreads);
        CommitResult? result = answer.Span is [] or [(byte)TransactionStatus.Unknown, ..]
            ? await ResolveAsync(turn).ConfigureAwait(false)
            : ResultOf(answer.Span, turn);
        if (result is { Status: TransactionStatus.Done } && turn.Attempt is not null)
        {
            jobs[0].Settled = keyspace.Driver.InTimeAsync(WakeBlockedAsync(sharded));
        }

        return result;
    }

    /// <summary>Runs the turn of another member, and returns the answer.</summary>
    public async Task<ReadOnlyMemory<byte>> HostAsync(ShardId first, ReadOnlyMemory<byte> request)
    {
        lock (_sent)
        {
            // After an election, the turns of two members could otherwise wait for each other.
            if (_sent.Count > 0) { return default; }
            _guests++;
        }

        try
        {
            return await new GuestTurn(keyspace, first).RunAsync(request).ConfigureAwait(false);
        }
        finally
        {
            lock (_sent) { _guests--; }
        }
    }

    /// <summary>Takes the results of an attempt that is about to begin. Returns false if it must not.</summary>
    public bool TryTakeNotice(ReadOnlySpan<byte> notice)
    {
        var reader = new ByteReader(notice);
        (ulong ticket, var attempt) = (reader.U64(), new AttemptId(reader.U64(), reader.VarUInt()));
        var coordinator = new ShardId(reader.VarUInt());
        lock (_sent)
        {
            // A notice follows an earlier one only after that attempt has aborted.
            if (!_sent.TryGetValue(ticket, out SentTurn? turn) || !turn.TryTakeResults(ref reader)) { return false; }
            (turn.Attempt, turn.Coordinator) = (attempt, coordinator);
            return true;
        }
    }

    // Jobs that have reached a limit run here, where they can wait for memory.
    private static CommitResult? ResultOf(ReadOnlySpan<byte> answer, SentTurn turn)
    {
        var reader = new ByteReader(answer);
        var result = new CommitResult((TransactionStatus)reader.U8(), Encoding.UTF8.GetString(reader.Bytes()));
        return result.IsAtLimit || (reader.Remaining > 0 && !turn.TryTakeResults(ref reader)) ? null : result;
    }

    private bool AreWorthSending(CrossSlotJob[] jobs) =>
        Array.Exists(jobs, job => Array.Exists(job.Keys, keyspace.BusyKeys.Has))
        && Array.TrueForAll(jobs, static job => job is { Sent: not null, MayShare: true, UsesAllShards: false })
        && jobs.Sum(static job => job.Sent!.Sum(static words => words.Length)) <= CrossSlotJob.FreeBytes;

    // Returns nothing if the call has failed. The leader declines the first request if it lacks a script.
    private async Task<ReadOnlyMemory<byte>> SendAsync(SentTurn turn, NodeId leader, ShardId first)
    {
        for (bool sendsScripts = false; ; sendsScripts = true)
        {
            var request = new ByteWriter();
            request.U64(keyspace.Node.Node.Value);
            request.U64(turn.Ticket);
            Arguments[] evals = sendsScripts ? turn.ExpandedCalls() : [];
            request.VarUInt((ulong)evals.Length);
            foreach (Arguments eval in evals) { request.Bytes(eval[1]); }
            foreach (CrossSlotJob job in turn.Jobs) { DraftJobCodec.Write(job.Draft, job.Sent!, request); }
            var query = new TurnQuery(keyspace, QueryCode.Turn, request.WrittenMemory);
            var answer = await keyspace.ShardClient.QueryMemberAsync(leader, first, query, CancellationToken.None)
                .ConfigureAwait(false);
            if (!answer.IsDone) { return default; }
            if (!answer.Value.IsEmpty || sendsScripts) { return answer.Value; }
        }
    }

    // Resolve aborts the attempt unless it has committed.
    private async Task<CommitResult?> ResolveAsync(SentTurn turn)
    {
        if (turn.Attempt is not { } attempt) { return null; }
        using LockWait wait = keyspace.NewLockWait();
        while (true)
        {
            TransactionReply reply = await keyspace.Node
                .SendAsync(turn.Coordinator, new TransactionCommand.Resolve(attempt)).ConfigureAwait(false);
            if (reply.Status == TransactionStatus.Done) { return CommitResult.Done; }
            if (reply.Status == TransactionStatus.Aborted) { return null; }
            if (reply.Status == TransactionStatus.Forgotten || !await wait.PauseAsync(null).ConfigureAwait(false))
            {
                return new(TransactionStatus.Unknown);
            }
        }
    }

    // A session's next command must not overtake the clients that the commit wakes once this member has applied it.
    private async Task WakeBlockedAsync(Keyspace sharded)
    {
        IEnumerable<ShardId> shards = keyspace.Blocked.SlotsOfFewKeys()?.Select(sharded.ShardOf) ?? sharded.Shards;
        Task[] reads = [.. shards.Distinct().Select(CatchUpAsync)];
        foreach (Task read in reads) { await read.ConfigureAwait(false); }

        async Task CatchUpAsync(ShardId shard) =>
            (await keyspace.ShardClient.OpenUnlessAwayAsync(shard).ConfigureAwait(false))?.View?.Dispose();
    }

    private sealed record SentTurn(ulong Ticket, CrossSlotJob[] Jobs)
    {
        public AttemptId? Attempt { get; set; }

        public ShardId Coordinator { get; set; }

        // Returns one EVAL for each script that the jobs call by its hash.
        public Arguments[] ExpandedCalls() =>
        [
            .. Jobs.SelectMany(static job => job.Sent!.Zip(job.Draft.Commands))
                .Where(static call => call.First != call.Second)
                .DistinctBy(static call => Encoding.Latin1.GetString(call.First[1])).Select(static call => call.Second),
        ];

        public bool TryTakeResults(ref ByteReader reader)
        {
            foreach (CrossSlotJob job in Jobs)
            {
                if (!DraftJobCodec.TryReadResults(job.Draft, ref reader) || job.IsAbandoned?.Invoke() == true)
                {
                    return false;
                }
            }

            return true;
        }
    }
}
