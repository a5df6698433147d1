using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Storage.Wal;

namespace Quorate.Simulation;

/// <summary>
/// The ciphertext of a log's last batch changes, and its checksums match the change. No power cut does that, so the
/// node must refuse its log. Dropping the batch as a torn write could lose an acknowledged entry.
/// </summary>
internal sealed record ForgedBatches : DamageFault
{
    public override ImmutableArray<string> Rows => ["D9"];

    private protected override void Damage(SimCluster cluster, Prng random, SimNode node, string file)
    {
        if (node.Core is null) { return; }
        node.Kill();
        WalBatchItem last = LastBatch(node);
        byte[] segment = node.Disk.ReadAll(last.File);
        Span<byte> batch = segment.AsSpan((int)last.Offset);
        Invariant.Holds(BatchHeader.TryRead(batch, out BatchHeader header), $"no batch at {last.Offset}");
        Span<byte> body = batch.Slice(BatchHeader.Bytes, (int)header.BodyBytes);
        body[random.Below(body.Length)] ^= 1;
        (header with { BodyCrc = Crc32C.Compute(body) }).WriteTo(batch);
        node.Disk.Put(last.File, segment);
        node.MarkDamaged(isInLog: true);
        cluster.Strike(Rows[0], "batch-forged", node.Index);
        node.Start();
        cluster.Demand(node.Core is null, SimCheck.Invariants, $"member {node.Index + 1} starts with a forged batch");
    }

    private static WalBatchItem LastBatch(SimNode node)
    {
        using IDisposable aside = node.Disk.SuspendFaults();
        WalItem[] items = [.. WalInspector.Inspect(node.Encryption!.Files, "wal")];
        string newest = items.OfType<WalSegmentItem>().Last(static segment => segment.Role == "log").File;
        return items.OfType<WalBatchItem>().Last(batch => batch.File == newest && batch.IsReachable);
    }
}
