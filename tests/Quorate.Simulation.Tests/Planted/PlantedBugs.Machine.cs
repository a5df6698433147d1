using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InMachine =>
    [
        new("state-hash-skips-leases", 0, "KvStateHash.AddPart",
            "if (_visible!.Keep(records.Key, records.Value, isBottommost: true))",
            "if (records.Key[0] != 4 && _visible!.Keep(records.Key, records.Value, isBottommost: true))") { Scenario = "silent" },
        new("condition-of-a-txn-sees-an-older-state", 0, "TxnRun.Decide",
            "holds = holds && TxnConditions.Holds(_store, _before.Current, compare, _cost);",
            "holds = holds && TxnConditions.Holds(_store, _before.Current - 1, compare);") { Scenario = "isolation" },
        new("condition-of-a-txn-is-ignored", 0, "TxnRun.Decide",
            "holds = holds && TxnConditions.Holds(_store, _before.Current, compare, _cost);",
            "holds = TxnConditions.Holds(_store, _before.Current, compare) || holds;") { Scenario = "store" },
        new("condition-compares-lengths", 0, "TxnConditions.Holds",
            "KvCompareTarget.Value => version.Value.SequenceCompareTo(compare.Value.Span),",
            "KvCompareTarget.Value => version.Value.Length.CompareTo(compare.Value.Length),") { Scenario = "isolation" },
        new("put-of-a-txn-runs-twice", 0, "TxnRun.Execute",
            "KvRefusal refusal = _writer.TryPut(new KvCommand.PutFields(put), reply);",
            "_writer.TryPut(new KvCommand.PutFields(put), new());\nKvRefusal refusal = _writer.TryPut(new KvCommand.PutFields(put), reply);") { Scenario = "store" },
        new("read-in-a-txn-misses-its-writes", 0, "TxnRun.Execute",
            "RangeReader.Read(_store, range.Query, _writer.Revision, _before.Compacted)", "RangeReader.Read(_store, range.Query, _before.Current, _before.Compacted)") { Scenario = "store" },
        new("revision-is-not-increased", 0, "KeyValueMachine.Apply",
            "ApplyOther(Kept(payload), caller, command, store, reply);\n}\nif (_writer.HasChanged && !IsUnfinished) { Advance(store); }",
            "ApplyOther(Kept(payload), caller, command, store, reply);\n}") { Scenario = "store" },
        new("range-stops-before-a-deleted-key", 0, "VersionScan.MoveNext",
            "else if (VersionValue.IsTombstoneValue(value.Bytes))\n{\nisValid = MoveToNextKey();",
            "else if (VersionValue.IsTombstoneValue(value.Bytes))\n{\nisValid = false;") { Scenario = "store" },
        new("range-of-the-past-shows-the-present", 0, "RangeWalk.RangeWalk",
            "_revision = query.Revision <= 0 ? current : query.Revision;", "_revision = current;") { Scenario = "store" },
        new("delete-keeps-the-version-number", 0, "VersionWriter.WriteTombstone",
            "_known.Set(VersionKeys.Prefix(key), createRevision: 0, version: 0, lease: 0);", "") { Scenario = "store" },
        new("compaction-drops-a-version-that-is-read", 0, "KvCompactionFilter.Keep",
            "if (revision > _compacted) { return true; }", "if (revision > _compacted + 1) { return true; }") { Scenario = "store" },
        new("compaction-brings-a-deleted-key-back", 0, "KvCompactionFilter.Keep",
            "return !(isBottommost && revision < _compacted && VersionValue.IsTombstoneValue(value));",
            "return !VersionValue.IsTombstoneValue(value);") { Scenario = "store" },
        new("recent-keys-survive-a-snapshot", 12, "KeyValueMachine.Open", "_isMetaWritten = true;\n_writer.Forget();", "_isMetaWritten = true;") { Scenario = "snapshots" },
        new("revision-survives-a-snapshot", 12, "KeyValueMachine.Open", "_meta = KvMeta.Read(store);", "_meta ??= KvMeta.Read(store);") { Scenario = "snapshots" },
    ];
}
