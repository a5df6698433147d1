using System.Security.Cryptography;
using Quorate.Doctor;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Quorate.Settings;
using Quorate.Storage.Engine;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>What <c>quorate doctor</c> says about the files of a real server.</summary>
public sealed class DoctorDamageTests
{
    [Fact]
    public async Task Each_damaged_or_missing_file_of_a_stopped_server_is_named()
    {
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Settings = [(SettingKeys.MemTableBytes, "65536")],
        };
        await cluster.CreateAsync();
        foreach (KindSample kind in KindSample.All)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await new Ledger(kind).BeginAsync(client);
            for (int i = 0; i < 8; i++)
            {
                await Ledger.SendAsync(kind, client, Convert.ToBase64String(RandomNumberGenerator.GetBytes(20_000)));
            }
        }

        string root = cluster.PathOf("a");
        await ValueFiles.WaitUntilFlushedAsync(root, shards: 1);
        Assert.DoesNotContain(DiskChecks.All(root), static finding => finding.Check == "data-files");
        await cluster.StopAsync("a");
        Assert.Equal(Severity.Ok, Assert.Single(DiskChecks.All(root), static f => f.Check == "data-files").Severity);
        Assert.Equal(Severity.Warning, Assert.Single(DamageChecks.All(root, TimeSpan.Zero)).Severity);

        // A start deletes the files that no manifest names, and the doctor ignores them.
        string engine = ValueFiles.FlushedEngines(root).First();
        var disk = new RealFileSystem(engine);
        TableReport table = ManifestInspector.Inspect(disk, "MANIFEST").Tables
            .Select(one => TableInspector.Inspect(disk, one.Name)).First(static one => !one.Separated.IsEmpty);
        WalSegmentItem log = WalInspector.Inspect(new RealFileSystem(root), "wal").OfType<WalSegmentItem>()
            .First(static one => one.Role == "log");
        (string Path, Func<byte[], int> Offset)[] files =
        [
            (Path.Combine(root, "identity"), static _ => 20), (Find(root, "descriptor").First(), static _ => 8),
            (Path.Combine(root, log.File), static _ => 20), (Path.Combine(engine, "MANIFEST"), static _ => 9),
            (Path.Combine(engine, table.Path), static _ => 20),
            (Path.Combine(engine, table.Separated[0].Name), static bytes => bytes.Length / 2),
        ];
        foreach ((string path, Func<byte[], int> offset) in files)
        {
            byte[] whole = await File.ReadAllBytesAsync(path), damaged = [.. whole];
            damaged[offset(whole)] ^= 0xFF;
            await File.WriteAllBytesAsync(path, damaged);
            AssertNamed(root, path);
            File.Delete(path);
            if (!path.EndsWith(".wal", StringComparison.Ordinal)) { AssertNamed(root, path); }
            await File.WriteAllBytesAsync(path, whole);
        }

        foreach (string directory in (string[])[Path.Combine(root, "wal"), Path.GetDirectoryName(engine)!, engine])
        {
            Directory.Move(directory, cluster.PathOf("aside"));
            AssertNamed(root, directory == engine ? Path.GetDirectoryName(engine)! : directory);
            Directory.Move(cluster.PathOf("aside"), directory);
        }

        Assert.Equal(Severity.Ok, Assert.Single(DamageChecks.All(root, Eventually.Deadline)).Severity);

        // A running member finds damage by itself, and reports it for the alert also if it is a tenant's.
        Assert.NotEqual("1", Path.GetFileName(Path.GetDirectoryName(engine)));
        byte[] values = await File.ReadAllBytesAsync(files[^1].Path);
        values[values.Length / 2] ^= 0xFF;
        await File.WriteAllBytesAsync(files[^1].Path, values);
        await cluster.StartAsync(["a"]);
        await Eventually.HoldsAsync(async () =>
            Assert.Matches("\nquorate_member_replica_faults_total [1-9]", await cluster.MetricsAsync("a")));
    }

    [Fact]
    public async Task A_damaged_or_missing_chunk_is_named_unless_its_upload_was_never_acknowledged()
    {
        KindSample kind = KindSample.All.OfType<S3Sample>().Single();
        await using var cluster = new KindCluster([kind], "a");
        await cluster.CreateAsync();
        using (KindConnection client = cluster.Connect(kind, "a"))
        {
            await new Ledger(kind).BeginAsync(client);
            await client.SucceedAsync("PUT /list/object", new byte[200_000]);
        }

        await cluster.StopAsync("a");
        string root = cluster.PathOf("a");
        string chunk = Assert.Single(Find(Path.Combine(root, "shards"), "*-*-*-*-*"));
        byte[] bytes = await File.ReadAllBytesAsync(chunk);
        await File.WriteAllBytesAsync(chunk[..^1] + "f", bytes[..100]);
        Assert.Equal(Severity.Ok, Assert.Single(DamageChecks.All(root, Eventually.Deadline)).Severity);

        bytes[^1] ^= 0xFF;
        await File.WriteAllBytesAsync(chunk, bytes);
        AssertNamed(root, chunk);
        File.Delete(chunk);
        AssertNamed(root, chunk);
    }

    private static IOrderedEnumerable<string> Find(string directory, string pattern) =>
        Directory.GetFiles(directory, pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal);

    private static void AssertNamed(string root, string path)
    {
        List<Finding> findings = DamageChecks.All(root, Eventually.Deadline);
        string name = Repository.Relative(root, path);
        Assert.True(
            findings.Exists(f => f.Severity == Severity.Problem && f.What.Contains(name, StringComparison.Ordinal)),
            $"{name}: {string.Join('\n', findings)}");
    }
}
