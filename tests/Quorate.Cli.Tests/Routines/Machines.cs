using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>
/// The machines of the manual's examples, as processes on this one. The member NAME has its settings in NAME.json and
/// its data in ./NAME. Free loopback ports replace the addresses of the pages.
/// </summary>
internal sealed partial class Machines : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-routine-").FullName;
    private readonly ConcurrentDictionary<string, int> _ports = [];
    private readonly ConcurrentDictionary<string, ServerProcess> _servers = [];
    private readonly Dictionary<string, JsonObject> _settings = [];

    /// <summary>The variables that the operator has exported.</summary>
    public Dictionary<string, string> Variables { get; } = new()
    {
        ["AWS_EC2_METADATA_DISABLED"] = "true",
        ["QUORATE_PASSWORD"] = Terminal.Password,
    };

    /// <summary>The members that serve, by name.</summary>
    public string[] Ready =>
        [.. _servers.Where(static one => one.Value.IsReady).Select(static one => one.Key).Order()];

    public ServerProcess this[string member] => _servers[member];

    public string PathOf(string file) => Path.Combine(_directory, file);

    /// <summary>The port that replaces a usual one, or that of a keyspace.</summary>
    public int Port(string member, string port) =>
        _ports.GetOrAdd($"{member} {port}", static _ => ServerProcess.FreePorts(1)[0]);

    public string Address(string member, string port = "2379") => $"127.0.0.1:{Port(member, port)}";

    /// <summary>A member's settings file. Changes apply from its next start.</summary>
    public JsonObject SettingsOf(string member) => _settings.GetValueOrDefault(member) ?? (_settings[member] = new()
    {
        ["name"] = member,
        ["dataDir"] = member,
        ["zone"] = member is "a" or "b" ? $"east/{member}" : $"north/{member}",
        ["listenClientUrls"] = Address(member),
        ["listenPeerUrls"] = Address(member, "2380"),
        ["keyspaceListen"] = SampleData.Listeners(keyspace => Address(member, keyspace)),
        ["electionTimeout"] = 3000,
        ["bcryptCost"] = 4,

        // Copying takes a while, as with real amounts of data, so a success that comes too early loses some.
        ["moveBytesPerSecond"] = "2MiB",
    });

    /// <summary>Starts the members of a new cluster, and waits until they are ready.</summary>
    public void Found(params string[] members)
    {
        string founders = string.Join(',', members.Select(one => $"{one}=http://{Address(one, "2380")}"));
        foreach (string member in members) { Start(member, $"--initial-cluster {founders}"); }
        AwaitReady();
    }

    public void Join(string member, string flags = "")
    {
        Start(member, $"--join {Address(Ready[0])} {flags}");
        AwaitReady();
    }

    public void Restart(string member, string flags = "")
    {
        Start(member, flags);
        AwaitReady();
    }

    /// <summary>Starts a member, after it has stopped it if it runs. The flags override its settings file.</summary>
    public void Start(string member, string flags = "")
    {
        Stop(member);
        File.WriteAllText(PathOf($"{member}.json"), SettingsOf(member).ToJsonString());
        IEnumerable<string> words = Word().Matches(flags).Select(static word => word.Value.Trim('"'));
        _servers[member] = new(member, Port(member, "2379"), Port(member, "2380"), ["start", .. words])
        {
            Launch = start =>
            {
                start.WorkingDirectory = _directory;
                start.Environment["QUORATE_CONFIG"] = $"{member}.json";
                start.Environment["PATH"] = $"{PathOf("bin")}:{start.Environment["PATH"]}";
                foreach ((string name, string value) in Variables) { start.Environment[name] = value; }
                return Process.Start(start)!;
            },
        };
        _servers[member].Start();
    }

    public void AwaitReady()
    {
        foreach (ServerProcess server in _servers.Values) { server.WaitUntilReady(); }
    }

    /// <summary>Stops members gracefully.</summary>
    public void Stop(params string[] members)
    {
        foreach (string member in members)
        {
            using ServerProcess? server = Take(member);
            if (server is { IsRunning: true }) { server.Stop(); }
        }
    }

    public void Kill(params string[] members)
    {
        foreach (string member in members) { Take(member)?.Dispose(); }
    }

    /// <summary>Kills members, and erases their disks.</summary>
    public void Lose(params string[] members)
    {
        Kill(members);
        foreach (string member in members) { Directory.Delete(PathOf(member), recursive: true); }
    }

    /// <summary>Runs a command that prepares or checks a routine. It runs in this process, which is cheaper.</summary>
    public async Task<string> AskAsync(string command)
    {
        using var output = new StringWriter();
        string[] words = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        string endpoints = string.Join(',', Ready.Select(member => Address(member)));
        int code = await CommandLine.RunAsync([.. words, "--endpoints", endpoints, "--timeout", "120"], output, output);
        Assert.True(code == 0, $"{command}: {output}");
        return output.ToString();
    }

    /// <summary>Replaces the addresses and the system paths in a command of the manual.</summary>
    public string Localize(string command) => SystemPath().Replace(
        HostAndPort().Replace(command, found =>
        {
            (string host, string port) = (found.Groups["host"].Value, found.Groups["port"].Value);
            string member = (host, port) switch
            {
                (_, "22379" or "22380") or ("host2" or "new2" or "10.0.0.2", _) => "b",
                (_, "32379" or "32380") or ("host3" or "new3" or "10.0.0.3", _) => "c",
                (_, "12379" or "12380") => "d",
                _ => host.EndsWith(".example.com", StringComparison.Ordinal) ? host.Split('.')[0] : "a",
            };
            return Address(member, port[^4..]);
        }),
        static found => found.Value == "/var/lib/quorate" ? "./a" : "./");

    public void Dispose()
    {
        Kill([.. _servers.Keys]);
        Directory.Delete(_directory, recursive: true);
    }

    private ServerProcess? Take(string member) => _servers.TryRemove(member, out ServerProcess? server) ? server : null;

    [GeneratedRegex(@"(?<host>[\w.]+):(?<port>\d{4,5})\b|(?<=[ ,])(?<port>\d?2379)\b")]
    private static partial Regex HostAndPort();

    [GeneratedRegex("/var/lib/quorate-?|/(etc|var/log)/quorate/")]
    private static partial Regex SystemPath();

    [GeneratedRegex("\"[^\"]*\"|[^\\s\\\\]+")]
    private static partial Regex Word();
}
