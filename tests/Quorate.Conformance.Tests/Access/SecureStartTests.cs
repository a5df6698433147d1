using System.Diagnostics;
using Xunit;

namespace Quorate.Conformance.Tests.Access;

/// <summary>Types what <c>quorate init</c> prints into a shell, beside clients that have no login.</summary>
[Trait("Category", "Long")]
public sealed class SecureStartTests : IDisposable
{
    private const string AwsTools = "/usr/local/lib/s3-clients/bin";
    private const int Offset = 11_000;

    private const string Pika = """
        import os, ssl, sys, pika
        url = pika.URLParameters(sys.argv[1])
        url.ssl_options = pika.SSLOptions(ssl.create_default_context(cafile=os.environ["QUORATE_CACERT"]), url.host)
        try:
            pika.BlockingConnection(url)
            sys.exit("The guest got in.")
        except pika.exceptions.ProbableAuthenticationError:
            url.credentials = pika.PlainCredentials("root", os.environ["QUORATE_PASSWORD"])
        channel = pika.BlockingConnection(url).channel()
        channel.confirm_delivery()
        channel.queue_declare("jobs", durable=True)
        channel.basic_publish("", "jobs", "hello")
        print(channel.basic_get("jobs")[2])
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("quorate init's ");
    private readonly List<ServerProcess> _members = [];
    private string _login = "";

    [Fact]
    public async Task The_printed_commands_make_a_cluster_that_is_never_open()
    {
        Assert.SkipUnless(Directory.Exists(AwsTools), "the AWS CLI is not installed; .ci/run installs it");
        string printed = Type($"quorate init a={Address(0)} b={Address(1)} c={Address(2)}");
        AddMembers(printed);
        await using (AnonymousProbe a = Probe(0), b = Probe(1), c = Probe(2))
        {
            // A quorum could serve, but cannot lock the cluster without the third member.
            _members[0].Start();
            _members[1].Start();
            _members[0].WaitForLog("needs all members to have started");
            ServerProcess.StartAll(_members);
            await Task.WhenAll(a.RefusedAsync(), b.RefusedAsync(), c.RefusedAsync());
        }

        await UseAllProtocolsAsync(printed);
        Type(Commands(printed, "Renew").Single());
        await ShowsAsync(
            File.ReadLines(PathOf("cluster/a/member.crt")).ElementAt(1),
            $"curl -sS --cacert cluster/ca.crt -w '%{{certs}}' https://{Address(0)}/livez");

        string join = Commands(printed, "another member").Single();
        AddMembers(Type(join.Replace("NAME=HOST", $"d={Address(3)}", StringComparison.Ordinal)));
        await StartAndReadAsync(3);

        // An empty founder that reaches no other member cannot tell that the cluster exists.
        _members.ForEach(static member => member.Kill());
        Directory.Delete(PathOf("c.quorate"), recursive: true);
        await using (Probe(2))
        {
            int from = _members[2].Log.Length;
            _members[2].Start();
            _members[2].WaitForLog("waiting-for-lock", from);
            _members[2].Stop();
        }

        // A member with data needs no quorum to open its ports, or no operator could recover the cluster there.
        _members[0].Start();
        await ShowsAsync("NOAUTH", $"redis-cli -h {Host(0)} -p {6379 + Offset} --tls --cacert cluster/ca.crt ping");
        ServerProcess.StartAll([_members[0], _members[1], _members[3]]);
        Directory.Delete(PathOf("c.quorate"), recursive: true);
        Task replacement = Task.Run(() => ShowsAsync("promoted", "quorate member replace c | tee -a replace.log"));
        await Eventually.TrueAsync(() => replacement.IsCompleted || (File.Exists(PathOf("replace.log"))
            && File.ReadAllText(PathOf("replace.log")).Contains("added in its place", StringComparison.Ordinal)));
        await StartAndReadAsync(2);
        await replacement;
    }

    public void Dispose()
    {
        _members.ForEach(static member => member.Dispose());
        _directory.Delete(recursive: true);
    }

    // Each test process has its own loopback addresses.
    private static string Host(int member) =>
        $"127.{1 + (Environment.ProcessId / 256 % 250)}.{Environment.ProcessId % 256}.{member + 1}";

    private static string Address(int member) => $"{Host(member)}:{2379 + Offset}";

    // Returns the commands of the paragraph with these words.
    private static string[] Commands(string printed, string words) =>
    [
        .. printed.Split("\n\n").Single(part => part.Contains(words, StringComparison.Ordinal)).Split('\n')
            .Where(static line => line.StartsWith(' ')).Select(static line => line.Trim()),
    ];

    private async Task UseAllProtocolsAsync(string printed)
    {
        string[] commands = Commands(printed, "Connect as root");
        _login = string.Join('\n', commands[..3]);

        // SCRAM must work before root has logged in anywhere else.
        string kcat = commands.Single(static one => one.Contains("kcat", StringComparison.Ordinal));
        await ShowsAsync("3 brokers", kcat);
        await ShowsAsync("hello", $"{Tool.Find("python3")} -c '{Pika}' amqps://{Host(0)}:{5671 + Offset}");
        string[] expected = ["Cluster Locked: true", "OK", "OK", Host(2), "", "TableNames", "/jobs"];
        Assert.Equal(expected.Length, commands.Length - 3);
        foreach ((string text, string command) in expected.Zip(commands[3..])) { await ShowsAsync(text, command); }
        await ShowsAsync("<html", $"curl -sSL --cacert cluster/ca.crt https://{Host(0)}:{2378 + Offset}/login");
        await Eventually.HoldsAsync(() => Assert.DoesNotMatch("why:", Type("quorate auth status")));
        await ShowsAsync("", "quorate snapshot save saved --backup-key-file cluster/backup.key");
        await ShowsAsync("is complete", Commands(printed, "Back up").Single());
        Assert.Equal("", Type("grep -rl greeting saved backups ?.quorate || test $? = 1"));
    }

    private async Task StartAndReadAsync(int member)
    {
        await using AnonymousProbe probe = Probe(member);
        ServerProcess.StartAll([_members[member]]);
        await probe.RefusedAsync();
        await ShowsAsync("hello", $"quorate kv get greeting --endpoints https://{Address(member)}");
    }

    // The members do not get the login of the operator's shell.
    private void AddMembers(string printed) => _members.AddRange(Commands(printed, "start it there").Select(command =>
        new ServerProcess(command, 0, 0, Shell($"exec {command}"))
        {
            Launch = static start =>
            {
                start.FileName = Tool.Find("bash");
                return Process.Start(start)!;
            },
        }));

    private AnonymousProbe Probe(int member) => new(Host(member), Offset, PathOf("cluster/ca.crt"));

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);

    // Any request may meet an election.
    private Task ShowsAsync(string text, string command) =>
        Eventually.HoldsAsync(() => Assert.Contains(text, Type(command), StringComparison.Ordinal));

    private string Type(string command)
    {
        Tool.Result result = Tool.Run(Tool.Find("bash"), Shell($"{_login}\n{command}"));
        TestContext.Current.TestOutputHelper?.WriteLine($"{DateTime.UtcNow:s} {command} {result.Error}");
        return result.Succeeded();
    }

    private string[] Shell(string script) =>
    [
        "-eo", "pipefail", "-c",
        $"cd \"$0\"; unset ${{!AWS_*}}; export PATH=\"$1\" no_proxy='*' AWS_EC2_METADATA_DISABLED=true\n{script}",
        _directory.FullName, $"{Path.GetDirectoryName(ServerProcess.Binary)}:{AwsTools}:/usr/bin:/bin",
    ];
}
