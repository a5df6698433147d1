using System.Collections;
using System.Reflection;
using Quorate.Fixtures;
using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>A setting that is accepted takes effect, or the operator is told that it has none.</summary>
public sealed class SettingEffectTests
{
    // A valid value other than the default, by flag or else by the type of its value.
    private static readonly Dictionary<string, string> Samples = new()
    {
        ["bool"] = "true",
        ["addresses"] = "http://127.0.0.1:7001",
        ["name=url"] = "b=http://127.0.0.1:7001",
        ["name=address"] = "a=http://127.0.0.1:7001",
        ["level=address"] = "any=http://127.0.0.1:7001",
        ["members"] = "default=http://127.0.0.1:7001",
        ["duration"] = "7s",
    };

    public static TheoryData<string> Flags => [.. SettingKeys.All.Select(key => key.Flag)];

    [Theory]
    [MemberData(nameof(Flags))]
    public void Every_flag_changes_the_settings(string flag)
    {
        SettingKey key = SettingKeys.All.Single(one => one.Flag == flag);
        string sample = key.Range.Max ?? key.Choices.LastOrDefault() ?? Samples.GetValueOrDefault(key.Value, "7");
        const string Listener = "keyspace-listen=a=http://127.0.0.1:7002";
        Assert.NotEqual(Text(Build(Listener)), Text(Build(Listener, $"{flag}={sample}")));
    }

    [Theory]
    [InlineData("quota-backend-bytes=-1", "quota-backend-bytes=0")]
    [InlineData("quota-backend-bytes=9 redis-listen=127.0.0.1:7001", "quota-backend-bytes=9")]
    [InlineData("quota-backend-bytes=9 kafka-listen=127.0.0.1:7001", "kafka-listen=127.0.0.1:7001")]
    [InlineData(
        "keyspace-advertise=a=http://h:1 keyspace-listen=a=http://127.0.0.1:7001",
        "keyspace-advertise=kafka=kafka://h:1 kafka-listen=127.0.0.1:7001")]
    [InlineData("compact-hash-check-time=5m", "compact-hash-check-time=5m compact-hash-check=true")]
    [InlineData("auto-compaction-mode=revision", "auto-compaction-mode=revision auto-compaction-retention=9")]
    [InlineData("admin-actions=true", "admin-actions=true listen-admin-urls=http://127.0.0.1:7001")]
    [InlineData("auth-token-ttl=9 auth-token=jwt,sign-method=HS256,priv-key=k", "auth-token-ttl=9")]
    [InlineData("grpc-keepalive-timeout=9s grpc-keepalive-interval=0", "grpc-keepalive-timeout=9s")]
    [InlineData("distributed-tracing-address=none", "distributed-tracing-address=none enable-distributed-tracing=true")]
    [InlineData("self-signed-cert-validity=2", "self-signed-cert-validity=2 auto-tls=true")]
    [InlineData("tls-min-version=TLS1.3", "tls-min-version=TLS1.3 listen-client-urls=https://127.0.0.1:7001")]
    public void A_flag_without_effect_gets_a_warning_and_is_in_the_guide(string idle, string effective)
    {
        string flag = "--" + idle.Split('=')[0];
        Assert.Contains(Build(idle.Split(' ')).Warnings(), IsAboutFlag);
        Assert.DoesNotContain(Build(effective.Split(' ')).Warnings(), IsAboutFlag);
        string guide = File.ReadAllText(Repository.Path("docs", "operations", "configuration.md"));
        Assert.Contains($"`{flag}`", guide.Split("## Settings that have no effect")[1], StringComparison.Ordinal);

        bool IsAboutFlag(string warning) => warning.StartsWith($"{flag} has no effect", StringComparison.Ordinal);
    }

    [Fact]
    public void A_flag_beside_a_configuration_file_gets_a_warning()
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "name: a\n");
            EtcdFlagsResult read =
                EtcdFlags.Parse(["--config-file", file, "--data-dir", "d"], new Dictionary<string, string>());
            Assert.StartsWith("--data-dir has no effect", Assert.Single(read.Warnings), StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static ServerSettings Build(params string[] flags) => SettingsBuilder.Build(
        SettingsDefaults.Start, [], flags.Select(flag => flag.Split('=', 2)).Select(
            flag => new RawSetting(SettingKeys.All.Single(key => key.Flag == flag[0]), flag[1], "--" + flag[0])));

    // All stored values, without the lists of what was given.
    private static string Text(object? value) => value switch
    {
        IDictionary map => Text(map.Values),
        IEnumerable items and not string => string.Join(',', items.Cast<object>().Select(Text)),
        ServerSettings or DoorSettings or TlsSettings or TraceSettings => string.Join(';', value.GetType()
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property is { CanWrite: true, Name: not ("WrittenAs" or "Paths" or "Values") })
            .Select(property => Text(property.GetValue(value)))),
        _ => $"{value}",
    };
}
