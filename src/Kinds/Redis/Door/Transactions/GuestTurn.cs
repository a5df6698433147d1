using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>Runs the jobs that the <see cref="TurnForwarder"/> of another member has sent.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="first">Its first shard, which both members hold.</param>
internal sealed class GuestTurn(RedisKeyspace keyspace, ShardId first)
{
    private const int Copies = 4; // In the draft, in its parts, in their commands, and in the log.

    private readonly List<CrossSlotJob> _jobs = [];
    private NodeId _sender;
    private ulong _ticket;
    private long _held;
    private bool _isWithdrawn;

    /// <summary>True if the sender has the results of the last draft.</summary>
    public bool IsAnnounced { get; set; }

    /// <summary>Runs the jobs as one transaction, and returns the answer once the shards have applied it.</summary>
    public async Task<ReadOnlyMemory<byte>> RunAsync(ReadOnlyMemory<byte> request)
    {
        await new ThreadChange(keyspace.Scheduler.HasThreads);
        using MemoryClient memory = keyspace.NewMemberClient();
        if (!TryRead(request, memory.Replies)) { return default; }
        CommitResult result = await keyspace.CrossSlotQueue.RunAsync([.. _jobs]).ConfigureAwait(false);
        await _jobs[0].Settled.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var answer = new ByteWriter();
        answer.U8((byte)result.Status);
        answer.Bytes(Encoding.UTF8.GetBytes(result.Error));
        if (result.Status == TransactionStatus.Done && !IsAnnounced) { WriteResults(answer); }
        return answer.WrittenMemory;
    }

    /// <summary>Sends the results of a draft. Its attempt may begin only if this returns true.</summary>
    public async Task<bool> TryAnnounceAsync(AttemptId attempt, ShardId coordinator)
    {
        if (_isWithdrawn) { return false; }
        var notice = new ByteWriter();
        notice.U64(_ticket);
        notice.U64(attempt.Driver);
        notice.VarUInt(attempt.Sequence);
        notice.VarUInt(coordinator.Value);
        WriteResults(notice);
        var query = new TurnQuery(keyspace, QueryCode.Notice, notice.WrittenMemory);
        var asked = keyspace.ShardClient.QueryMemberAsync(_sender, first, query, CancellationToken.None).AsTask();

        // A sender that stalls must not hold up the jobs of other members.
        IsAnnounced = await keyspace.Driver.InTimeAsync(asked).ConfigureAwait(false)
            && await asked.ConfigureAwait(false) is { IsDone: true, Value.Span: [1] };
        _isWithdrawn = !IsAnnounced;
        return IsAnnounced;
    }

    private void WriteResults(ByteWriter to) => _jobs.ForEach(job => DraftJobCodec.WriteResults(job.Draft, to));

    private bool TryRead(ReadOnlyMemory<byte> request, MemoryShare memory)
    {
        var reader = new ByteReader(request.Span);
        (_sender, _ticket) = (new(reader.U64()), reader.U64());
        RecentScripts scripts = keyspace.RecentScripts;
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { scripts.Add(reader.Bytes()); }
        while (reader.Remaining > 0 && !reader.Failed)
        {
            long own = 0;
            DraftJob? draft = DraftJobCodec.Read(request, ref reader, scripts.Expand, TryHold, keyspace.Budgets);
            if (draft is null) { return false; }
            _jobs.Add(new(draft, CrossSlotJob.FreeBytes) { Guest = this });

            bool TryHold(long bytes)
            {
                (_held, own) = (_held - own + bytes, bytes);
                return memory.TryGrow(Copies * _held);
            }
        }

        return !reader.Failed && _jobs.Count > 0;
    }
}
