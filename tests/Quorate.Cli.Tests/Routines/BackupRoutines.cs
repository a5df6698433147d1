using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>Each sort of backup is taken, and is restored after the loss of the original.</summary>
public sealed class BackupRoutines : Routine
{
    [Fact]
    [Follows("backup.md", "Back up a cluster", "Copy and delete backups", "Restore a cluster", "Restore one keyspace")]
    [Follows("backup.md", "Take incremental backups")]
    public async Task A_cluster_and_each_keyspace_are_restored()
    {
        await BeginAsync(Founders);
        Type("quorate keyspace create orders", "quorate kv put first kept --keyspace orders");
        Follow("Back up a cluster");
        Follow("Copy and delete backups");
        Follow("Take incremental backups");
        Type("quorate backup verify ./hourly");
        StartEmptyCluster();
        Follow("Restore a cluster");
        Machines.Lose("b");
        Type("quorate member replace b");
        await Data.ReadAsync("b");

        Terminal.Placeholders["2026-03-13T14:30Z"] = Type("date -u +%FT%T.%6NZ").Trim();
        Type("quorate keyspace delete orders --yes");
        Follow("Restore one keyspace");
        Shows("kept", Type("quorate kv get first --keyspace orders-yesterday"));
        foreach (KindShape shape in Data.Shapes)
        {
            await Machines.AskAsync($"keyspace delete {shape.Name} --yes");
            Type($"quorate restore ./backups --keyspace {shape.Name}");
        }

        await Data.CheckAsync("c");
    }

    [Fact]
    [Follows("backup.md", "Encrypt backups", "Rotate the backup key")]
    public async Task Encrypted_backups_are_restored_before_and_after_a_rotation()
    {
        await BeginAsync(Founders);
        Follow("Encrypt backups", ("quorate restore", StartEncryptedCluster));
        await Data.CheckAsync("b");
        Read("Rotate the backup key", "as the first line", "The next backup", "Remove the old key");
        Type(
            "openssl rand -base64 32 > next; cat next backup.key > both; mv both backup.key; ls -d backups/2* > old",
            "quorate backup --all --to ./backups --backup-key-file backup.key",
            "xargs rm -r < old; mv next backup.key",
            "quorate backup prune ./backups --backup-key-file backup.key");
        StartEmptyCluster();
        Type("quorate restore ./backups --backup-key-file backup.key --endpoints new1:2379");
        await Data.CheckAsync("c");
    }

    [Fact]
    [Follows("backup.md", "Back up to S3-compatible storage", "Schedule backups")]
    public async Task A_scheduled_backup_is_restored_from_a_bucket()
    {
        // Another cluster is the object store.
        using var store = new Machines();
        store.Restart("a", $"--s3-listen {Machines.Address("minio", "9000")}");
        Terminal.Placeholders["https://minio"] = "http://minio";
        Terminal.Placeholders["=..."] = "=example";
        Type("curl -X PUT http://minio.example.com:9000/backups", "openssl rand -base64 32 > backup.key");
        await BeginAsync(Founders);
        Follow("Back up to S3-compatible storage");
        await Data.CheckAsync("a");
        foreach (string member in Founders[1..])
        {
            Machines.Restart(member, "--backup-locations s3://backups/quorate --backup-key-file backup.key");
        }

        Follow("Schedule backups");
        StartEncryptedCluster();
        Type("quorate restore s3://backups/quorate --backup-key-file backup.key --endpoints new1:2379");
        await Data.CheckAsync("b");
    }

    [Fact]
    [Follows("backup.md", "Export a stopped member")]
    public async Task The_export_of_a_single_member_has_all_data()
    {
        await BeginAsync("n1");
        Machines.Kill("n1");
        Follow("Export a stopped member");
        Machines.Found("a");
        Type("quorate restore ./exported --endpoints new1:2379");
        await Data.CheckAsync("a");
    }

    [Fact]
    [Follows("snapshots.md", "Take a snapshot", "Take incremental backups of one keyspace")]
    [Follows("snapshots.md", "Restore to a point in time", "Restore into data directories")]
    public void Increments_are_restored_to_a_revision_and_into_data_directories()
    {
        OpenUsualPorts();
        Machines.Found("a");
        Terminal.Placeholders[" --every 10m"] = ""; // The test repeats the command instead.
        Terminal.Placeholders["--revision 1000"] = "--revision 2";
        foreach (string value in (string[])["earlier", "later"])
        {
            Type($"quorate kv put key {value}", $"redis-cli set key {value}");
            Follow("Take incremental backups of one keyspace");
        }

        Follow("Take a snapshot");
        Follow("Restore to a point in time");
        Shows("earlier", Type("quorate kv get key --keyspace before"));
        Machines.Lose("a");
        for (int i = 1; i <= Founders.Length; i++)
        {
            Terminal.Placeholders["--name n1 --data-dir ./n1"] = $"--name n{i} --data-dir ./{Founders[i - 1]}";
            Terminal.Placeholders["urls http://host1"] = $"urls http://host{i}";
            Machines.SettingsOf(Founders[i - 1])["name"] = $"n{i}";
            Follow("Restore into data directories");
        }

        const string Cluster = "n1=http://host1:2380,n2=http://host2:2380,n3=http://host3:2380";
        Type([.. Founders.Select(static one => $"quorate start --config {one}.json --initial-cluster {Cluster}")]);
        Shows("later", Type("quorate kv get key"));
        Shows("later", Type("redis-cli get key"));
    }

    private void StartEncryptedCluster()
    {
        Type("openssl rand -base64 32 > master.key");
        Machines.Variables["QUORATE_ENCRYPTION_KEY_FILE"] = "master.key";
        StartEmptyCluster();
    }

    private void StartEmptyCluster()
    {
        Machines.Lose(Founders);
        Machines.Variables["QUORATE_INITIAL_CLUSTER_TOKEN"] = $"{Guid.NewGuid():N}";
        Machines.Found(Founders);
    }
}
