using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>The routines that need only one member.</summary>
public sealed class DailyRoutines : Routine
{
    [Fact]
    [Follows("keyspaces.md", "Create a keyspace", "Connect to a keyspace", "Quotas", "Delete a keyspace")]
    [Follows("isolation.md", "Limit a keyspace")]
    [Follows("command-line.md", "Connect to a cluster")]
    [Follows("console.md", "Reset the offsets of a consumer group")]
    [Follows("object-storage.md", "Check the volumes", "Handle lost chunks")]
    public async Task Keyspaces_are_created_inspected_and_deleted()
    {
        OpenUsualPorts();
        await BeginAsync("a");
        Follow("Create a keyspace");
        Follow("Quotas");
        Follow("Limit a keyspace");
        Type("quorate kv put greeting hello");
        Terminal.Placeholders["2379,22379"] = "2379";
        Terminal.Placeholders["consume numbers"] = "consume numbers --count 5";
        Shows("5\n", Follow("Connect to a cluster"));
        Type("seq 5 | quorate stream produce orders");
        Follow("Reset the offsets of a consumer group");
        Type("export QUORATE_KEYSPACE=s3-plain");
        Follow("Check the volumes");
        Follow("Handle lost chunks"); // It must give up no healthy chunk.
        Machines.Variables.Remove("QUORATE_KEYSPACE");
        await Data.CheckAsync("a");
        Follow("Connect to a keyspace");
        Shows("hello", Type("quorate kv get greeting --endpoints localhost:12379"));
        Follow("Delete a keyspace");
    }

    [Fact]
    [Follows("audit.md", "Audit log")]
    [Follows("console.md", "Open the console")]
    [Follows("sizing.md", "Compact etcd history")]
    [Follows("metrics.md", "Metrics")]
    [Follows("deploy.md", "Check a machine")]
    [Follows("troubleshooting.md", "Troubleshooting")]
    public async Task A_member_is_configured_and_examined()
    {
        Follow("Audit log");
        await Data.CreateAsync();
        Shows("login?t=", Follow("Open the console"));
        Shows("redis-plain", Type("cat audit.jsonl"));
        Follow("Compact etcd history");
        Shows("quorate_keyspace_size_bytes", Follow("Metrics"));
        Terminal.ExitCodes["doctor"] = [0, 10]; // It judges the speed of the test's disk.
        Shows("fsync", Follow("Check a machine"));
        Follow("Troubleshooting");
        await Data.CheckAsync("a");
    }

    [Fact]
    [Follows("troubleshooting.md", "Clear the NOSPACE alarm")]
    public void Writes_resume_when_the_alarm_is_cleared()
    {
        const string Put = "openssl rand -base64 500000 | etcdctl put ";
        Machines.Restart("a", "--quota-backend-bytes 1MiB");
        Type("etcdctl put other kept", Put + "old/1");
        Shows("database space exceeded", Type(Put + "old/2 # exit code 1"));
        Follow(
            "Clear the NOSPACE alarm",
            ("REVISION", () => Terminal.Placeholders["REVISION"] = $"{Status()["header"]!["revision"]}"),
            ("until the size has fallen", () => Eventually.True(() => (long)Status()["dbSize"]! < 100_000)));
        Shows("kept", Type(Put + "new", "etcdctl get other"));

        JsonNode Status() => JsonNode.Parse(Type("etcdctl endpoint status -w json"))![0]!["Status"]!;
    }

    [Fact]
    [Follows("configuration.md", "Check a configuration")]
    public void A_settings_file_is_checked()
    {
        Terminal.Placeholders["6379"] = "\"localhost:6379\"";
        Type("export QUORATE_LISTEN_CLIENT_URLS=localhost:2379 QUORATE_LISTEN_PEER_URLS=localhost:2380");
        Shows("The settings are valid.", Follow("Check a configuration"));
    }
}
