using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InEncryption =>
    [
        new("encryption-nonce-comes-from-the-offset", 0, "EncryptedFile.Append",
            "_key!.Encrypt(nonces[..FileKey.NonceBytes],",
            "_key!.Encrypt([.. _key.Reference[4..12], .. context[..4]],") { Scenario = "encryption" },
        new("encryption-spares-the-manifest-of-a-snapshot", 0, "StorageEngine.InstallCheckpoint",
            "ManifestWriter.WriteInitial(files, directory, content.Generation, content.State.ToEdit());",
            "using IFile first = files.Open(path, OpenMode.Create);\nfirst.Write(0, manifest);\nfirst.Sync();")
        {
            Scenario = "encryption",
        },
        new("encryption-wrong-tag-is-a-torn-tail", 0, "SegmentScan.ScanValidPrefix",
            "reader.ReadBatch(", "reader.ReadRecords(") { Scenario = "encryption" },
        new("encryption-rotation-drops-a-data-key", 0, "KeysFile.AddKey",
            "oldKeys.Add(added);", "oldKeys.IsEmpty ? [added] : oldKeys.SetItem(oldKeys.Length - 1, added);")
        {
            Scenario = "encryption",
        },
    ];
}
