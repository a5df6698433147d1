using Quorate.Host;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Variables that share the prefix of the settings do not stop a server, while typos still do.</summary>
public sealed class LinkVariablesTests
{
    [Theory]
    [InlineData("quorate")]
    [InlineData("quorate-members")]
    [InlineData("etcd")]
    [InlineData("etcd-client")]
    public void Variables_of_a_service_or_link_are_ignored(string service)
    {
        string[] lines =
        [
            "SERVICE_HOST=10.0.0.7", "SERVICE_PORT=2379", "SERVICE_PORT_CLIENT_TLS=2379", "PORT=tcp://10.0.0.7:2379",
            "PORT_2379_TCP=tcp://10.0.0.7:2379", "PORT_2379_TCP_PROTO=tcp", "PORT_53_UDP_PORT=53",
            "PORT_2379_TCP_ADDR=fd00::7", $"NAME=/web/{service}", "ENV_QUORATE_DATA_DIR=/data",
        ];
        string prefix = service.ToUpperInvariant().Replace('-', '_');
        Dictionary<string, string> environment = Of([.. lines.Select(line => $"{prefix}_{line}")]);
        var problems = new List<string>();
        Assert.Empty(SettingsBuilder.FromEnvironment(environment, problems));
        Assert.Empty(problems);
        EtcdFlagsResult flags = EtcdFlags.Parse([], environment);
        Assert.Empty(flags.Settings);
        Assert.Empty(flags.Warnings);
    }

    [Theory]
    [InlineData("QUORATE_KAFKA_ENDPOINTS=127.0.0.1:9092", 0)]
    [InlineData("QUORATE__ENDPOINTS__0=http://127.0.0.1:2379", 0)]
    [InlineData("QUORATE_PORT=2379", 1)]
    [InlineData("QUORATE_REDIS_PORT=6379", 1)]
    [InlineData("QUORATE_ENV_NAME=a", 1)]
    [InlineData("QUORATE_DATADIR=/data", 1)]
    public void Mistyped_settings_are_still_reported(string variable, int count)
    {
        var problems = new List<string>();
        SettingsBuilder.FromEnvironment(Of(variable), problems);
        Assert.Equal(count, problems.Count);
    }

    private static Dictionary<string, string> Of(params string[] lines) =>
        lines.Select(static line => line.Split('=', 2)).ToDictionary(static pair => pair[0], static pair => pair[1]);
}
