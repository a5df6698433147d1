using Quorate.Dev;
using Quorate.Doors.Http1;
using Quorate.Lab.Processes;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>The names and the variables under which a test suite finds <c>dev</c>.</summary>
public sealed class DevHostTests
{
    [Theory]
    [InlineData("localstack", true)]
    [InlineData("172.17.0.2", true)]
    [InlineData("host.docker.internal", true)]
    [InlineData("sqs.eu-west-1.localhost.localstack.cloud", true)]
    [InlineData("aws.example.test", true)]
    [InlineData("example.test", false)]
    [InlineData("localhost.localstack.cloud.example.test", false)]
    public void Only_local_and_added_names_are_served(string host, bool isServed)
    {
        using var held = new DevPorts();
        var addresses = DevAddresses.Read(listen: null, advertise: null);
        addresses.Allow("aws.example.test");
        List<string> arguments = addresses.ArgumentsOf(held.ChooseAny(1)[0]);
        string names = arguments[arguments.IndexOf("--host-whitelist") + 1];
        Assert.Equal(isServed, HostNames.IsAllowed(host, [.. names.Split(',')]));
    }

    [Fact]
    public void No_endpoint_of_another_cluster_reaches_the_command()
    {
        using var held = new DevPorts();
        string[] names = ["QUORATE_ENDPOINTS", "QUORATE_KAFKA_ENDPOINTS", "ETCDCTL_DISCOVERY_SRV"];
        Dictionary<string, string?> environment = names.ToDictionary(static one => one, static string? (_) => "other");
        new SuiteVariables(held.ChooseAny(1), DevAddresses.Read(null, null), "eu-west-3").ApplyTo(environment);
        Assert.DoesNotContain("other", environment.Values);
        Assert.Equal($"kafka://{environment["KAFKA_BOOTSTRAP_SERVERS"]}", environment["QUORATE_KAFKA_ENDPOINTS"]);
        Assert.Equal(SuiteVariables.OwnRegion ?? "eu-west-3", environment["AWS_REGION"]);
    }
}
