using System.Security.Cryptography;
using System.Text;
using Quorate.Backup;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Backups whose content was damaged before their checksums were computed.</summary>
public sealed class BackupFuzzTests
{
    private const int Rounds = 3000;

    private static readonly Catalog Kinds = DoorTable.Kinds.Catalog;

    // Rows of each kind, as hexadecimal KEY=VALUE. All have a user's state and a role.
    private static readonly Dictionary<string, string> Rows = new()
    {
        ["etcd"] = "02610001FFFFFFFFFFFFFFFDFFFFFFFF=0002010E76 02620001FFFFFFFFFFFFFFFCFFFFFFFF=01 "
            + "040000000000000007=013C0000",
        ["redis"] = "020000650000000000000005000000000102030405AB= 0200006B000000000102030405AB=010176 "
            + "02000072000000000000000101AB=76 036D=640100",
        ["kafka"] = "01=01010001000100 02000065000000000000000501= 0200007000000001=00000001 "
            + "036E0000000000000001=0100 037461=01000101",
    };

    public static TheoryData<string> Names => [.. Rows.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "Slow")]
    public void A_dump_is_refused_as_damaged_or_can_be_imported(string name)
    {
        MachineKind kind = Kinds.Find(name)!;
        byte[][] frames = FramesOf(kind, Rows[name]);
        Assert.Equal((ulong)Rows[name].Split(' ').Length + 2, Verify(Seal(frames)).Records);
        var random = new Random(kind.Id);
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            int changed = random.Next(frames.Length);
            byte[] dump = Seal([.. frames.Select((frame, i) => i == changed ? Mutate(frame, random) : frame)]);
            try
            {
                if (Verify(dump).Header is { } header && header.Machine == kind.Id) { Import(kind, header, dump); }
            }
            catch (CorruptFileException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, Rounds / 4, Rounds - 100);
    }

    [Theory]
    [InlineData("etcd", "02610001FFFFFFFFFFFFFFFDFFFFFFFF=07")] // A version with unknown flags.
    [InlineData("etcd", "1A=01")] // The mark of a running restore.
    [InlineData("redis", "0200006B000000000102030405AB=0F01")] // A key of an unknown type.
    [InlineData("redis", "020000650001=")] // A timer without its time.
    [InlineData("kafka", "02000062000000010000000000000000=0000")] // A batch without its header.
    [InlineData("kafka", "0200006500=")] // A timer without its time.
    public async Task A_malformed_record_is_reported_before_anything_is_restored(string name, string row)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quorate-malformed-");
        try
        {
            (string file, string data) = (Path.Combine(folder.FullName, "dump"), Path.Combine(folder.FullName, "data"));
            await File.WriteAllBytesAsync(
                file, Seal(FramesOf(Kinds.Find(name)!, row)), TestContext.Current.CancellationToken);
            var error = new StringWriter();
            int code = await CommandLine.RunAsync(
                ["restore", "--keyspace-from", $"copy={file}", "--data-dir", data], TextWriter.Null, error);
            Assert.Contains("record 1 is malformed", error.ToString(), StringComparison.Ordinal);
            Assert.Equal(((int)ExitCode.Integrity, false), (code, Directory.Exists(data)));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void A_manifest_is_refused_as_damaged_or_can_be_listed()
    {
        var keyspace = new KeyspaceBackup(new("team", "etcd", 2, 3, 100, Changes: true), 1, 5, new(544, "00"));
        byte[] good = new BackupManifest(
            1, "id", "c1", "test", "manual", DateTime.UnixEpoch, DateTime.UnixEpoch, ["A note."],
            [keyspace, keyspace with { Settings = keyspace.Settings with { Name = "other" } }]).Encode();
        string[] parts = Encoding.ASCII.GetString(good[..good.AsSpan().LastIndexOf((byte)',')]).Split('\n');
        string[] values = ["null", "[]", "[null]", "{}", "-1", "1e99", "\"\"", "\"\\ud800\"", $"{long.MaxValue}"];
        Assert.Throws<CorruptFileException>(() => Decode("[]"u8.ToArray()));
        var random = new Random(1);
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            // A property gets another value wherever it occurs, or the text gets other bytes.
            string property = parts[random.Next(parts.Length)].Split(':')[0];
            string value = values[random.Next(values.Length)];
            byte[] text = Encoding.ASCII.GetBytes(string.Join('\n', parts.Select(line =>
                round % 2 == 0 && line.StartsWith(property + ":", StringComparison.Ordinal)
                    ? $"{property}: {value}{(line.EndsWith(',') ? "," : "")}"
                    : line)));
            try
            {
                BackupManifest manifest = Decode(round % 2 == 0 ? text : Mutate(text, random));
                ClusterBackupListing.Print(manifest, TextWriter.Null, TextWriter.Null);
            }
            catch (CorruptFileException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, Rounds / 4, Rounds - 100);

        static BackupManifest Decode(byte[] text)
        {
            string end = $",\n  \"sha256\": \"{Convert.ToHexStringLower(SHA256.HashData(text))}\"\n}}\n";
            return BackupManifest.Decode([.. text, .. Encoding.ASCII.GetBytes(end)], "manifest");
        }
    }

    /// <summary>Replaces, inserts or removes a few bytes. The result is never empty.</summary>
    internal static byte[] Mutate(byte[] bytes, Random random)
    {
        int at = random.Next(bytes.Length);
        byte[] other = [.. Enumerable.Repeat((byte)random.Next(256), 1 + (random.Next(4) / 3 * random.Next(10)))];
        return random.Next(4) switch
        {
            0 => [.. bytes[..at], .. other, .. bytes[at..]],
            1 => [.. bytes[..Math.Max(1, at)], .. bytes[Math.Min(bytes.Length, at + other.Length)..]],
            _ => [.. bytes[..at], .. other, .. bytes[Math.Min(bytes.Length, at + other.Length)..]],
        };
    }

    private static byte[][] FramesOf(MachineKind kind, string rows)
    {
        var header = new ByteWriter();
        header.U8(DumpFrame.HeaderKind);
        new DumpHeader(0xC1, 0, 3, -1, "test") { Machine = kind.Id, Shard = new(2) }
            .WithSettings(3, 1000).Named("team").Write(header);
        var records = new ByteWriter();
        records.U8(DumpFrame.RecordsKind);
        string[] fields = $"{rows} 07=01000100 0972=0100".Split(' ', '=');
        foreach (string field in fields) { records.Bytes(Convert.FromHexString(field)); }
        return [header.ToArray(), records.ToArray(), [DumpFrame.EndKind, (byte)(fields.Length / 2)]];
    }

    // Computes the checksums of the frames and of the file.
    private static byte[] Seal(byte[][] frames)
    {
        var dump = new ByteWriter();
        foreach ((int number, byte[] frame) in frames.Index())
        {
            int start = DumpFrame.Begin(dump, frame[0]);
            dump.Raw(frame.AsSpan(1));
            DumpFrame.End(dump, start, (ulong)number);
        }

        dump.Reserve(-dump.Length & (DumpFrame.BlockBytes - 1)).Clear();
        return [.. dump.Written, .. SHA256.HashData(dump.Written)];
    }

    private static DumpFile Open(byte[] dump) => DumpFile.Open(
        new MemoryStream(dump), new(dump.Length, Convert.ToHexStringLower(SHA256.HashData(dump))), "dump",
        static _ => { });

    private static DumpSummary Verify(byte[] dump)
    {
        using DumpFile file = Open(dump);
        return file.ReadToEnd(Kinds);
    }

    private static void Import(MachineKind kind, DumpHeader header, byte[] dump)
    {
        using DumpFile file = Open(dump);
        IStateMachine machine = kind.Create();
        var store = new CheckedStore(machine);
        KeyspaceImport import = kind.Dumps.Import(store, header.Revision);
        import.AddDump(file.Dump, withState: true, static () => { });
        import.Finish(header.Revision, header.Compacted, static () => { });
        machine.Open(store);
        Assert.True(header.Replicas >= 0 && header.QuotaBytes >= 0);
    }
}
