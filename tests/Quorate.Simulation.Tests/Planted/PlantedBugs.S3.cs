using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static IEnumerable<PlantedBug> InS3 =>
    [
        .. InObjects.Select(static bug => bug with { Scenario = "objects" }),
        .. InVolumes.Select(static bug => bug with { Scenario = "volumes" }),
        .. InErasure.Select(static bug => bug with { Scenario = "erasure" }),
        .. InNotifications.Select(static bug => bug with { Scenario = "notifications" }),
        .. InTakeovers.Select(static bug => bug with { Scenario = "standby" }),
    ];

    private static ImmutableArray<PlantedBug> InTakeovers =>
    [
        new("s3-a-standby-index-does-not-wait-for-chunks", 0, "StandbyIndex.FindArrivedAsync",
            "=> HasArrived(i)", "=> HasArrived(i) || i >= 0"),
        new("s3-a-standby-member-deletes-files-ahead-of-its-index", 0, "DroppedFiles.HandleAsync",
            "node.IsStandby()", "false"),
    ];

    private static ImmutableArray<PlantedBug> InNotifications =>
    [
        new("s3-the-relay-skips-its-cursor-check", 0, "RelayCursor.Check", "position < First", "First > 0"),
        new("s3-the-relay-removes-events-that-have-not-arrived", 0, "OutboxSender.SendAsync",
            "result.Problem is null)", "result.Problem is null || (result = new(cursor.Last)).Problem is null)"),
    ];

    private static ImmutableArray<PlantedBug> InObjects =>
    [
        new("s3-receipt-before-the-file-is-synced", 1, "ChunkFiles.CreateAsync", "file.Sync();", ""),
        new("s3-receipt-before-the-directory-is-synced", 10, "ChunkFiles.WriteAsync",
            "await disk.SyncAsync(directory).ConfigureAwait(false)", "status"),
        new("s3-put-ignores-the-epoch", 0, "IndexMachine.Run", "_state.Head.IsTooOld(body.Id)", "false"),
        new("s3-a-body-is-dropped-after-an-unknown-outcome", 0, "ApiCall.CommitAsync", "mayBeTaken = true;", ""),
        new("s3-complete-leaves-the-upload", 0, "CompleteUpload.Apply",
            "state.Store.Delete(IndexRows.Upload(bucket, Key, Upload));", ""),
        new("s3-a-repeated-complete-frees-the-parts", 0, "CompleteUpload.Apply",
            "return Repeat(", "state.Bodies.Release(content); return Repeat("),
        new("s3-a-copy-onto-itself-frees-first", 0, "CopyObject.Apply",
            "ContentRef content =",
            "if (Key == SourceKey && source.Content.Kind == ContentKind.Chunks) "
            + "{ state.Bodies.Release(source.Content); state.Bodies.Share(source.Content); } ContentRef content ="),
        new("s3-a-copy-relies-on-the-lookup-of-the-door", 0,
            new Edit("Copies.Share", "= FindSource(call);", "= FindSource(call); CheckConditions(call, source);"),
            new Edit("Copies.Share", "ConditionHeaders.OfSource(call.Exchange)", "default")),
        new("s3-no-leader-means-no-such-key", 0, "S3Exchange.RefreshViewAsync",
            "?? throw", "?? throw new S3Exception(S3Error.NoSuchKey) ??"),
        new("s3-the-door-judges-conditions", 0, "ObjectWrites.StoreAsync",
            "ConditionHeaders.OfWrite(call.Request);",
            "ConditionHeaders.OfWrite(call.Request); if (ObjectQueries.Current(call.View, call.Bucket, call.Key) is "
            + "{ } seen && call.Request.Header(\"if-match\")?.Contains(seen.ETag) == true) { conditions = default; }"),
        new("s3-a-page-begins-inside-a-common-prefix", 0, "KeyWalk.KeyWalk",
            "? EndOf(group)", "? IndexRows.Keyed(bucket, kind, group)"),
        new("s3-a-delete-marker-makes-a-common-prefix", 0, "Listings.Objects",
            "return Page(query, rows, null,",
            "using var older = new KeyWalk(view, bucket, RowKind.Version, query with { Prefix = \"c/\" }, null); "
            + "return Page(query, rows, query.Delimiter.Length > 0 ? older : null,"),
        new("s3-a-replaced-part-keeps-its-count", 0, "PutPart.Apply", "state.Bodies.Release(old.Content);", ""),
        new("s3-trash-is-cleared-before-the-drop", 0, "Collector.StepAsync",
            "HashSet<ShardId> done =",
            "await _context.Index.ProposeAsync(_index, new ClearTrash([.. trash.Select(body => body.Id)]), stop); "
            + "HashSet<ShardId> done ="),
        new("s3-uncommitted-chunks-stay", 0, "DeletionRules.Judge", "IsTooOld(id.Body.Epoch, indexEpoch)", "false"),
    ];

    private static ImmutableArray<PlantedBug> InVolumes =>
    [
        new("s3-a-replica-without-state-deletes-its-files", 0, "VolumeKeeper.CompareAsync",
            "if (_status is not { } status) {",
            "if (_status is not { } status) { foreach (ChunkId id in "
            + "await _context.Chunks.Files.ListAsync(Volume.Shard) ?? []) { await Volume.UnlinkAsync(id); }"),
        new("s3-a-replica-is-removed-before-its-chunks-are-copied", 0, "VolumeMachine.CanRemoveReplica",
            "set.CanSpare(leaving, voters, isReachable)", "true"),
        new("s3-repair-unlinks-first", 0, "ChunkFiles.WriteAsync", "DeleteAsync(written)", "DeleteAsync(path)"),
        new("s3-the-scrub-checks-only-headers", 0, "ChunkScrub.RunAsync", "ChunkCheck.Content", "ChunkCheck.Header"),
    ];

    // The door checks receipts too, so the ledger's checks show where the two disagree: in a move, or after a delay.
    private static ImmutableArray<PlantedBug> InErasure =>
    [
        new("s3-add-needs-one-receipt", 2, "VolumeMachine.Add", "if (!isDurable)", "if (row.Holders.IsEmpty)"),
        new("s3-add-counts-a-non-voter", 2, "VolumeMachine.Add",
            "IEnumerable<Receipt> valid =", "voters = [.. receipts.Select(one => one.Replica)]; var valid ="),
        new("s3-add-ignores-the-epoch", 0, "VolumeMachine.Add", "!IsTooOld(receipt)", "true"),
        new("s3-removal-is-judged-by-the-voters-before-the-demotion", 0, "HolderSet.CanSpare",
            "CountAmong(voters)", "CountAmong(voters.Add(leaving))"),
        new("s3-repair-does-not-check-the-fragment-that-it-fetched", 0,
            new Edit("ChunkReader.GatherAsync", "if (source.Fragment == fragment)",
                "if (source.Fragment == fragment || IsRepair)"),
            new Edit("ChunkRepairer.RepairAsync", "header.Crc !=", "isWhole && header.Crc !=")),
    ];
}
