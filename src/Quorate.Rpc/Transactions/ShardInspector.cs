using System.Buffers;
using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>Reads what any shard holds of transactions, here or on a member with a replica, and pins views.</summary>
/// <param name="node">This member.</param>
/// <param name="catalog">The kinds of keyspace.</param>
/// <param name="pins">The views that this member keeps.</param>
internal sealed class ShardInspector(INodeClient node, Catalog catalog, PinnedViews pins)
{
    /// <summary>The first byte of its questions. A <see cref="ShardQuestion"/> follows.</summary>
    public const byte Mark = 2;

    private const int MaxParts = 1000;
    private const int MaxRecords = 100;
    private const int MaxParallelCalls = 64;

    /// <summary>Makes a call for each item, a limited number at a time. The results keep the order.</summary>
    public static async Task<ImmutableArray<TResult>> ForEachAsync<T, TResult>(
        IEnumerable<T> items, Func<T, Task<TResult>> call)
    {
        using var turns = new SemaphoreSlim(MaxParallelCalls);
        return [.. await Task.WhenAll(items.Select(InTurnAsync)).ConfigureAwait(false)];

        async Task<TResult> InTurnAsync(T item)
        {
            await turns.WaitAsync().ConfigureAwait(false);
            try { return await call(item).ConfigureAwait(false); }
            finally { turns.Release(); }
        }
    }

    /// <summary>The question for the dump of a pinned view.</summary>
    public static ShardQuestion DumpQuestion(ulong pin, ShardId shard) =>
        new() { Action = ShardQuestion.Types.Action.Dump, Pin = pin, Shard = shard.Value };

    /// <summary>The name of a shard's keyspace; empty if this member knows none.</summary>
    public string KeyspaceOf(ShardId shard) =>
        shard == ShardId.First ? KeyspaceRules.DefaultName : node.Keyspaces.Find(shard)?.Name ?? "";

    /// <summary>Asks about a shard. The report names no member if none has answered.</summary>
    public async Task<ShardTransactions> InspectAsync(ShardQuestion question, CancellationToken stop)
    {
        var shard = new ShardId(question.Shard);
        ProposeResult? answer = node.CanServe(shard) || node.ShardCalls is not { } others
            ? null
            : await others.CallShardAsync(RequestOf(shard, question), stop).ConfigureAwait(false);
        ShardTransactions? report = answer is not { } remote ? await ReadAsync(question, stop).ConfigureAwait(false)
            : remote.Outcome == RequestOutcome.Done ? ShardTransactions.Parser.ParseFrom(remote.Reply.Span)
            : null;
        return report ?? new() { Keyspace = KeyspaceOf(shard), Shard = shard.Value };
    }

    /// <summary>Renews or releases a pin on one member. The pin expires there if the member does not answer.</summary>
    public async Task TellAsync(NodeId member, ShardQuestion question, CancellationToken stop)
    {
        if (member == node.Node) { await AnswerAsync(question, stop).ConfigureAwait(false); }
        else if (node.ShardCalls is { } others)
        {
            await others.CallMemberAsync(member, RequestOf(ShardRequest.NoShard, question), stop).ConfigureAwait(false);
        }
    }

    /// <summary>Streams the dump of a view that another member keeps. Returns false unless all of it came.</summary>
    public async Task<bool> DumpAsync(
        NodeId member, ulong pin, ShardId shard, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken stop)
    {
        ShardRequest request = RequestOf(ShardRequest.NoShard, DumpQuestion(pin, shard)) with { OnReplyChunk = take };
        if (node.ShardCalls is not { } others) { return false; }
        ProposeResult answer = await others.CallMemberAsync(member, request, stop).ConfigureAwait(false);
        return answer.Outcome == RequestOutcome.Done;
    }

    /// <summary>Asks the comparer of a view on any member. Returns false unless the whole answer came.</summary>
    public async Task<bool> CompareAsync(CompareRowsRequest request, ByteWriter answer, CancellationToken stop)
    {
        var question = new ShardQuestion
        {
            Action = ShardQuestion.Types.Action.Compare,
            Pin = request.Pin,
            Shard = request.Shard,
            Comparison = request.Question,
        };
        if (request.Member == node.Node.Value)
        {
            await CompareHereAsync(question, answer, isOwn: true, stop).ConfigureAwait(false);
        }
        else
        {
            if (node.ShardCalls is not { } others) { return false; }
            ShardRequest call = RequestOf(ShardRequest.NoShard, question) with { OnReplyChunk = TakeAsync };
            ProposeResult result = await others.CallMemberAsync(new(request.Member), call, stop).ConfigureAwait(false);
            if (result.Outcome != RequestOutcome.Done) { return false; }
        }

        if (answer.Written is not [.., 1]) { return false; }
        answer.Truncate(answer.Length - 1);
        return true;

        ValueTask TakeAsync(ReadOnlyMemory<byte> piece)
        {
            answer.Raw(piece.Span);
            return ValueTask.CompletedTask;
        }
    }

    /// <summary>Answers a question about a replica or a pin of this member.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(ShardQuestion question, CancellationToken stop)
    {
        switch (question.Action)
        {
            case ShardQuestion.Types.Action.Inspect:
                return await ReadAsync(question, stop).ConfigureAwait(false) is { } report
                    ? new(RequestOutcome.Done, report.ToByteArray())
                    : new(RequestOutcome.NoShard, default);
            case ShardQuestion.Types.Action.Renew:
                pins.Renew(question.Pin);
                return new(RequestOutcome.Done, default);
            case ShardQuestion.Types.Action.Release:
                pins.Release(question.Pin);
                return new(RequestOutcome.Done, default);
            case ShardQuestion.Types.Action.Dump when pins.Take(question.Pin, new(question.Shard)) is { } pinned:
                MachineKind kind = catalog.Find(pinned.Header.Machine)!;
                return new(RequestOutcome.Done, default)
                {
                    Rest = to => GroupDump.SendAsync(node, pinned.View, pinned.Header, kind, to, stop),
                };
            case ShardQuestion.Types.Action.Compare:
                return new(RequestOutcome.Done, default)
                {
                    Rest = to => CompareHereAsync(question, to, isOwn: false, stop),
                };
            default:
                return new(RequestOutcome.NoShard, default);
        }
    }

    // A pin must not be repeated on a second member, where nobody would release it before its lease ends.
    private static ShardRequest RequestOf(ShardId shard, ShardQuestion question) => new(
        TransactionDoor.DoorName, shard, (byte[])[Mark, .. question.ToByteArray()], IsRetryable: question.Pin == 0);

    private static GateInfo InfoOf(Gate gate) => new()
    {
        Owner = gate.Owner,
        Level = (GateInfo.Types.Level)gate.Level,
        Permanent = gate.Until == long.MaxValue,
        ChangedIndex = gate.ChangedIn.Value,
    };

    // It reads from disk, so it leaves the connection's thread. A last byte of 1 marks the answer as complete.
    private Task CompareHereAsync(
        ShardQuestion question, IBufferWriter<byte> answer, bool isOwn, CancellationToken stop) =>
        Task.Run(() => answer.Write([TryCompare(question, answer, isOwn) ? (byte)1 : (byte)0]), stop);

    private bool TryCompare(ShardQuestion question, IBufferWriter<byte> answer, bool isOwn)
    {
        if (pins.Take(question.Pin, new(question.Shard)) is not { } pinned) { return false; }
        bool isKept = false;
        try
        {
            pinned.Comparer ??= new(pinned.View, pinned.Header, catalog.Find(pinned.Header.Machine)!.Dumps);
            pinned.Comparer.Answer(question.Comparison.Span, answer);
            isKept = question.Comparison.Span is not [(byte)CompareStep.End];
            return true;
        }
        catch (CorruptFileException damage) when (isOwn && node.NodesHosting(pinned.Header.Shard).Count <= 1)
        {
            node.ReportCorruption(pinned.Header.Shard, damage);
            throw; // Another attempt would read the same replica.
        }
        catch (Exception e) when (e is CorruptFileException or DiskException or InvalidDataException)
        {
            if (e is CorruptFileException damage) { node.ReportCorruption(pinned.Header.Shard, damage); }
            return false;
        }
        finally
        {
            if (isKept) { pins.Return(question.Pin, pinned); }
            else { pinned.View.Dispose(); }
        }
    }

    private async ValueTask<ShardTransactions?> ReadAsync(ShardQuestion question, CancellationToken stop)
    {
        var shard = new ShardId(question.Shard);
        ReadLevel level = question.Linearizable ? ReadLevel.Linearizable : ReadLevel.Local;
        if ((await node.ReadAsync(shard, level, stop).ConfigureAwait(false)).View is not { } view) { return null; }
        bool isKept = false;
        try
        {
            ShardTransactions report = Describe(shard, view, question);
            isKept = question.Pin != 0 && TryPin(shard, view, question);
            return isKept || question.Pin == 0 ? report : null;
        }
        catch (CorruptFileException damage)
        {
            node.ReportCorruption(shard, damage);
            return null;
        }
        finally
        {
            if (!isKept) { view.Dispose(); }
        }
    }

    // It fails if a split has taken slots from the shard since the backup listed the shards.
    private bool TryPin(ShardId shard, IReadView view, ShardQuestion question)
    {
        return KindOf(shard) is { } kind
            && GroupDump.Describe(node, view, shard, kind, GroupDump.Read(question.Group.Span), since: 0)
                is (var header, null)
            && pins.TryAdd(question.Pin, new(view, header));
    }

    private MachineKind? KindOf(ShardId shard) =>
        (shard == ShardId.First ? Catalog.KeyValue.Id : node.Keyspaces.Find(shard)?.Machine) is { } id
            ? catalog.Find(id)
            : null;

    // Only a keyspace's first shard has its users.
    private bool AdmitsClusterUsers(ShardId shard, IReadView view) => shard == ShardId.First
        || (node.Keyspaces.Find(shard)?.Shard == shard && KindOf(shard) is { } kind
            && (!kind.IsProtected(view) || AuthQueries.State(view).TrustsCluster));

    private IEnumerable<ContendedKeyInfo> ContendedIn(ShardId shard, IReadView view)
    {
        if (node.StatusOf(shard)?.Transactions.Contention is not { } contention || KindOf(shard) is not { } kind)
        {
            return [];
        }

        long now = node.AgreedTime.ToUnixTimeMilliseconds();
        return contention.KeysAt(now).Select(key => new ContendedKeyInfo
        {
            Title = key.Name.IsEmpty ? ByteString.Empty : ByteString.CopyFrom(kind.LockTitle(view, [.. key.Name])),
            Cut = key.IsTruncated,
            WholeShard = key.Name.IsEmpty,
            Locked = key.LockConflicts,
            FalseConditions = key.FailedConditions,
            FirstAgeMs = Math.Max(0, now - key.FirstConflictAt),
            LastAgeMs = Math.Max(0, now - key.LastConflictAt),
        });
    }

    private ShardTransactions Describe(ShardId shard, IReadView view, ShardQuestion question)
    {
        TransactionHead head = TransactionHead.Read(view);
        List<PreparedPart> parts = PreparedPart.ReadAll(view);
        string keyspace = KeyspaceOf(shard);
        var report = new ShardTransactions
        {
            Keyspace = keyspace,
            Shard = shard.Value,
            Member = node.Node.Value,
            Prepared = parts.Count,
            CommitRecords = head.Records,
            CommitsOtherKeyspaces = question.ChecksRecords && head.Records > 0 && CommitRecord.ReadAll(view)
                .Any(record => record.Reply.Participants.Any(one => KeyspaceOf(one.Shard) != keyspace)),
            Gates = { head.Gates.Select(InfoOf) },
        };
        if (question.WithContention)
        {
            report.Contended.Add(ContendedIn(shard, view));
            report.AdmitsClusterUsers = AdmitsClusterUsers(shard, view);
        }

        if (!question.WithDetails || (parts.Count == 0 && head.Records == 0)) { return report; }
        long clock = ShardClock.Read(view);
        report.Parts.Add(parts
            .Where(part => question.Attempt.Length == 0 || part.Attempt.ToString() == question.Attempt)
            .OrderBy(static part => part.Clock).Take(MaxParts)
            .Select(part => new PreparedPartInfo
            {
                Attempt = part.Attempt.ToString(),
                Coordinator = part.Coordinator.Value,
                CoordinatorKeyspace = KeyspaceOf(part.Coordinator),
                AgeMs = Math.Max(0, clock - part.Clock),
                Locks = part.Locks,
                PreparedIndex = part.PreparedIn.Value,
            }));
        report.Records.Add(CommitRecord.ReadAll(view).Take(MaxRecords).Select(record => new CommitRecordInfo
        {
            Attempt = record.Attempt.ToString(),
            AgeMs = Math.Max(0, clock - record.Clock),
            Participants = { record.Reply.Participants.Select(static one => one.Shard.Value) },
        }));
        return report;
    }
}
