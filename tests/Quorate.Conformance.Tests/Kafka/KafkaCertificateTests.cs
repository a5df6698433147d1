using System.Globalization;
using Quorate.Certs;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Clients that show a certificate instead of a password.</summary>
[Trait("Category", "Long")]
public sealed class KafkaCertificateTests : IDisposable
{
    private readonly string _certificates = Directory.CreateTempSubdirectory("quorate-kafka-certificates-").FullName;

    public void Dispose() => Directory.Delete(_certificates, recursive: true);

    // Goal: the common name is a user of the keyspace, with his rights and no others; without a certificate nobody gets in.
    [Fact]
    public void The_name_in_a_certificate_is_a_user()
    {
        Tool.Quorate("cert", "ca", "--dir", _certificates).Succeeded();
        Tool.Quorate("cert", "node", "server", "--hosts", "localhost,127.0.0.1", "--dir", _certificates).Succeeded();
        Tool.Quorate("cert", "client", "alice", "--dir", _certificates).Succeeded();
        Tool.Quorate("cert", "client", "nobody", "--dir", _certificates).Succeeded();
        string port = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{ServerProcess.FreePorts(1)[0]}");
        using var kafka = new KafkaCluster(
            1, "--keyspace-listen", $"kafka=kafkas://{port}", "--cert-file", Certificate("server"), "--key-file", Key("server"), "--trusted-ca-file", Certificate("ca"), "--client-cert-auth");
        kafka.Kcat("first", "-P", "-t", "orders");
        kafka.Kcat("first", "-P", "-t", "secrets");
        kafka.AddUsers("user add root:root", "user grant-role root root", "role add orders", "role grant-permission orders readwrite topic/orders", "user add alice:alice", "user grant-role alice orders", "auth enable");

        Kcat("second", "alice", "-P", "-t", "orders").Succeeded();
        Assert.Equal("first\nsecond\n", Kcat(null, "alice", "-C", "-t", "orders", "-o", "beginning", "-e", "-q").Succeeded());
        Assert.Contains("authorization failed", Kcat(null, "alice", "-C", "-t", "secrets", "-o", "beginning", "-e").Error, StringComparison.OrdinalIgnoreCase);
        Assert.NotEqual(0, Kcat(null, "nobody", "-L", "-m", "5").ExitCode);
        Assert.NotEqual(0, Tool.Run(Tool.Find("kcat"), ["-b", port, "-X", "security.protocol=SSL", "-X", $"ssl.ca.location={Certificate("ca")}", "-L", "-m", "5"]).ExitCode);
        string[] verb = ["stream", "consume", "orders", "--from-beginning", "--until-end", "--endpoints", $"kafkas://{port}", "--cacert", Certificate("ca"), "--cert", Certificate("alice"), "--key", Key("alice")];
        Assert.Equal("first\nsecond\n", Tool.Quorate(verb).Succeeded());

        // Once the keyspace trusts the cluster, the name means the cluster's user.
        string[] commands =
        [
            "user add root:of-cluster", "user grant-role root root", "user add alice:a", "role add app",
            "user grant-role alice app", "role grant-keyspace app read kafka --prefix secrets", "auth lock",
        ];
        foreach (string command in commands) { Run(command); }
        verb[2] = "secrets";
        Assert.NotEqual(0, Tool.Quorate(verb).ExitCode);
        Run("auth trust --keyspace kafka --user root:root");
        Assert.Equal("first\n", Tool.Quorate(verb).Succeeded());
        verb[2] = "orders";
        Assert.NotEqual(0, Tool.Quorate(verb).ExitCode);

        void Run(string command) =>
            Tool.Quorate([.. command.Split(' '), "--endpoints", kafka.Cluster.Endpoints]).Succeeded();

        Tool.Result Kcat(string? input, string user, params string[] arguments) => Tool.Run(
            Tool.Find("kcat"),
            [
                "-b", port, "-X", "security.protocol=SSL", "-X", $"ssl.ca.location={Certificate("ca")}", "-X", $"ssl.certificate.location={Certificate(user)}", "-X", $"ssl.key.location={Key(user)}", .. arguments,
            ],
            input);
    }

    private string Certificate(string name) => CertificateFiles.Certificate(_certificates, name);

    private string Key(string name) => CertificateFiles.Key(_certificates, name);
}
