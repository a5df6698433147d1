using System.Buffers;
using System.IO.Pipelines;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using ReadResult = Quorate.Node.ReadResult;

namespace Quorate.Rpc.Transactions;

/// <summary>Dumps of a keyspace, or of one of its groups. Who sends a snapshot and lacks a group gets its dump from a member that holds it, and passes it on as it comes.</summary>
internal static class GroupDump
{
    /// <summary>Says what a dump of a view will have; or why there is none.</summary>
    /// <param name="node">The node.</param>
    /// <param name="view">The state.</param>
    /// <param name="shard">Of this shard.</param>
    /// <param name="kind">Its kind.</param>
    /// <param name="group">Which group it is.</param>
    /// <param name="since">0: everything. Else the changes after this revision.</param>
    public static (DumpHeader Header, RpcError? Error) Describe(INodeClient node, IReadView view, ShardId shard, MachineKind kind, DumpGroup group, long since)
    {
        var header = new DumpHeader(node.Cluster.Value, since, Revision: 0, Compacted: 0, $"quorate {EtcdVersion.Server}")
        {
            Machine = kind.Id,
            Shard = shard,
            Clock = kind.Id == Catalog.KeyValue.Id ? 0 : ShardClock.Read(view),
            Group = group,
        };
        Keyspace? own = shard == ShardId.First ? null : node.Keyspaces.Find(shard);
        header = header.WithEpoch(ShardClock.ReadEpochTime(view)).WithSettings(
            node.ReplicationFactorOf(own?.PlacedShards.First() ?? shard), own?.QuotaBytes ?? 0,
            own?.Erasure ?? default);
        header = header.WithLimits(node.Keyspaces.LimitsOf(shard));
        header = header.WithLabel(node.PlacementMap?.LabelOf(own ?? Catalog.DefaultKeyspace));
        if (own is not null) { header = header.WithSites(own).WithAutoSplit(own.AutoSplit).Named(own.Name); }

        // Keys that went to another group meanwhile would be in neither.
        bool hasChanged = group.IsWhole
            ? own is null || group.Count > own.RedundantShards.Count() + 1
            : (kind.Slots?.SlotsOf(view) ?? own?.InitialSlotsOf(shard) ?? group.Slots) != group.Slots;
        if (hasChanged) { return (header, RpcErrors.KeyspaceGroupsChange); }
        KvRefusal refusal = kind.Dumps.Describe(view, ref header);
        return (header, refusal == KvRefusal.None ? null : RpcErrors.Of(refusal));
    }

    /// <summary>Asks another member for the dump of a group.</summary>
    public static ReadOnlyMemory<byte> Ask(DumpGroup group)
    {
        var question = new ByteWriter(16);
        foreach (int number in (ReadOnlySpan<int>)[group.Number, group.Count, group.Slots.First, group.Slots.Last]) { question.VarUInt((ulong)number); }
        return question.WrittenMemory;
    }

    /// <summary>Answers that. Without a byte: the group has other keys by now.</summary>
    public static async ValueTask<ShardAnswer> AnswerAsync(
        INodeClient node, Catalog catalog, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        if (read.View is not { } view) { return new(read.Outcome, default); }
        MachineKind kind = catalog.Find(node.Keyspaces.Find(shard)?.Machine ?? Catalog.KeyValue.Id)!;
        (DumpHeader header, RpcError? error) = Describe(node, view, shard, kind, Read(question.Span), since: 0);
        if (error is null) { return new(RequestOutcome.Done, default) { Rest = to => SendAsync(node, view, header, kind, to, stop) }; }
        view.Dispose();
        return new(RequestOutcome.Done, default);
    }

    /// <summary>Reads what <see cref="Ask"/> wrote.</summary>
    public static DumpGroup Read(ReadOnlySpan<byte> question)
    {
        var reader = new ByteReader(question);
        return new(reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue), new(reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue)));
    }

    /// <summary>Writes the dump of a view, and disposes of the view.</summary>
    public static async Task SendAsync(
        INodeClient node, IReadView view, DumpHeader header, MachineKind kind, PipeWriter to, CancellationToken stop)
    {
        using (view)
        {
            try
            {
                using var writer = new DumpWriter(view, header, kind);
                var frame = new ByteWriter(128 * 1024);
                while (writer.MoveNext(frame))
                {
                    to.Write(frame.Written);
                    frame.Clear();
                    await to.FlushAsync(stop).ConfigureAwait(false);
                }
            }
            catch (CorruptFileException damage)
            {
                node.ReportCorruption(header.Shard, damage); // Or the next backup would end here too.
                throw;
            }
        }
    }
}
