using System.Collections.Immutable;
using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// What a release's build has stored, unpacked until Dispose: Data/COMMIT.tar.br, made by eng/stored-data.sh. In it, beside the data, are that build's own answers to
/// questions, one a line: <c>{"path":"/v3/kv/range","body":{...},"answer":{...}}</c>.
/// A question about a keyspace of another kind is a run of a client program, with its input and its output.
/// </summary>
internal sealed partial class StoredData : IDisposable
{
    // They tell of the run, not of what is stored: addresses change when members are started elsewhere, and who was restored is another cluster.
    private static readonly ImmutableArray<string> OfTheRun = ["cluster_id", "member_id", "raft_term", "peerURLs", "clientURLs"];

    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-stored-").FullName;
    private readonly List<ServerProcess> _servers = [];
    private readonly HashSet<string> _unpacked = [];
    private readonly string _archive;

    /// <param name="release">The commit.</param>
    public StoredData(string release) => _archive = Path.Combine(Archives, release + Extension);

    private const string Extension = ".tar.br";

    /// <summary>All releases that there is data of.</summary>
    public static IEnumerable<string> Releases => Directory.EnumerateFiles(Archives, "*" + Extension).Select(static file => Path.GetFileName(file)[..^Extension.Length]);

    private static string Archives => Path.Combine(AppContext.BaseDirectory, "Data");

    /// <summary>A release and all later ones.</summary>
    public static IEnumerable<string> Since(string first) =>
        Releases.Where(release => Release.LevelOf(release) >= Release.LevelOf(first));

    /// <summary>A file or directory of it. Only the parts that a test names are unpacked.</summary>
    public string this[string name]
    {
        get
        {
            string part = name.Split('/')[0];
            if (_unpacked.Add(part)) { Unpack(part); }
            return Path.Combine(_directory, name);
        }
    }

    /// <summary>Members on directories that are called as they are, at new addresses; not started.</summary>
    public ImmutableArray<ServerProcess> Members(string directory, params ReadOnlySpan<string> names) =>
        Members(directory, static _ => [], names);

    /// <summary>The same, with more flags for the member at each index.</summary>
    public ImmutableArray<ServerProcess> Members(
        string directory, Func<int, string[]> flags, params ReadOnlySpan<string> names)
    {
        int[] ports = ServerProcess.FreePorts(2 * names.Length);
        var cluster = new StringBuilder();
        for (int i = 0; i < names.Length; i++) { cluster.Append(i > 0 ? "," : "").Append(names[i]).Append("=http://127.0.0.1:").Append(ports[(2 * i) + 1]); }
        var servers = ImmutableArray.CreateBuilder<ServerProcess>();
        for (int i = 0; i < names.Length; i++)
        {
            (int client, int peer) = (ports[2 * i], ports[(2 * i) + 1]);
            servers.Add(new ServerProcess(
                names[i], client, peer,
                [
                    "start", "--name", names[i], "--data-dir", Path.Combine(this[directory], names[i]),
                    "--listen-client-urls", $"http://127.0.0.1:{client}",
                    "--listen-peer-urls", $"http://127.0.0.1:{peer}",
                    "--initial-cluster", cluster.ToString(), .. flags(i),
                ]));
        }

        _servers.AddRange(servers);
        return servers.ToImmutable();
    }

    /// <summary>Members with the settings that <c>init</c> wrote for them, at new ports; not started.</summary>
    /// <param name="directory">The part with the data directories, and with the folder of <c>init</c>.</param>
    /// <param name="names">The members, which also name their data directories.</param>
    public ImmutableArray<ServerProcess> SecureMembers(string directory, params string[] names)
    {
        Dictionary<string, int> moved = [];
        ImmutableArray<ServerProcess> servers = [.. names.Select(Member)];
        _servers.AddRange(servers);
        return servers;

        ServerProcess Member(string name)
        {
            string file = this[$"{directory}/cluster/{name}/quorate.json"];
            File.WriteAllText(file, Port().Replace(File.ReadAllText(file), port => $"{Move(port.Value)}"));
            return new(name, 0, 0, "start", "--config", file, "--data-dir", this[$"{directory}/{name}"]);
        }

        int Move(string port) => moved.TryGetValue(port, out int to) ? to : moved[port] = ServerProcess.FreePorts(1)[0];
    }

    /// <summary>Asks the questions of a file, and demands the release's answers; more may be said.</summary>
    /// <param name="questions">The file's name.</param>
    /// <param name="server">Whom to ask.</param>
    /// <param name="token">Of the user who asks; empty for nobody.</param>
    /// <param name="without">No path that begins so.</param>
    public async Task DemandAnswersAsync(string questions, ServerProcess server, string token = "", string without = "none")
    {
        foreach (string line in await File.ReadAllLinesAsync(this[questions]))
        {
            JsonNode question = JsonNode.Parse(line)!;
            string path = question["path"]!.GetValue<string>();
            if (path.StartsWith(without, StringComparison.Ordinal)) { continue; }
            JsonNode answer = await AskAsync(server, path, question["body"]!.ToJsonString(), token);
            Assert.Null(Difference($"{path} {question["body"]!.ToJsonString()}: ", question["answer"], answer));
        }
    }

    /// <summary>Runs the recorded client programs against a member, and demands the release's output.</summary>
    public async Task DemandClientOutputAsync(KindPorts member)
    {
        string[] lines = await File.ReadAllLinesAsync(this[$"{member.Part}.jsonl"]);
        JsonNode[] questions = [.. lines.Select(static line => JsonNode.Parse(line)!)];
        Assert.Equal(member.Keyspaces, questions.Select(static question => $"{question["keyspace"]}").Distinct());

        // Each keyspace may wait for an election of its own.
        await SideBySide.RunAsync(
            questions.GroupBy(static question => $"{question["keyspace"]}"),
            ofKeyspace => DemandClientOutputAsync(member, ofKeyspace));
    }

    private static async Task DemandClientOutputAsync(KindPorts member, IEnumerable<JsonNode> questions)
    {
        foreach (JsonNode question in questions)
        {
            string port = member[$"{question["keyspace"]}"].ToString(CultureInfo.InvariantCulture);
            string program = Tool.Find($"{question["program"]}");
            string[] arguments =
            [
                .. question["arguments"]!.AsArray()
                    .Select(word => $"{word}".Replace("PORT", port, StringComparison.Ordinal)),
            ];

            // A client may fail during an election, and then it runs again. Any other output is final.
            string output = "";
            await Eventually.HoldsAsync(() =>
            {
                Tool.Result result = Tool.Run(program, arguments, $"{question["input"]}");
                output = result.Succeeded();
                Assert.Equal("", result.Error);
                Assert.DoesNotContain("ERROR,", output, StringComparison.Ordinal);
            });
            Assert.Equal($"{question["answer"]}", output);
        }
    }

    /// <summary>One call of the JSON gateway; it must succeed.</summary>
    public static async Task<JsonNode> AskAsync(ServerProcess server, string path, string body, string token = "")
    {
        using var http = new HttpClient { BaseAddress = server.Endpoint };
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body) };
        if (token.Length > 0) { request.Headers.TryAddWithoutValidation("Authorization", token); }
        using HttpResponseMessage response = await http.SendAsync(request);
        string text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{path} {body}: {text}");
        return JsonNode.Parse(text)!;
    }

    public void Dispose()
    {
        foreach (ServerProcess server in _servers) { server.Dispose(); }
        Directory.Delete(_directory, recursive: true);
    }

    [GeneratedRegex(@"(?<=127\.0\.0\.1:)\d+")]
    private static partial Regex Port();

    private void Unpack(string part)
    {
        using var brotli = new BrotliStream(File.OpenRead(_archive), CompressionMode.Decompress);
        using var archive = new TarReader(brotli);
        using var chosen = new MemoryStream();
        using (var writer = new TarWriter(chosen, leaveOpen: true))
        {
            while (archive.GetNextEntry() is { } entry)
            {
                if ($"{entry.Name}/".StartsWith($"./{part}/", StringComparison.Ordinal)) { writer.WriteEntry(entry); }
            }
        }

        chosen.Position = 0;
        TarFile.ExtractToDirectory(chosen, _directory, overwriteFiles: false);
    }

    private static string? Difference(string place, JsonNode? stored, JsonNode? now)
    {
        switch (stored)
        {
            case JsonObject members when now is JsonObject:
                return members.Where(static member => !OfTheRun.Contains(member.Key))
                    .Select(member => Difference($"{place}.{member.Key}", member.Value, now[member.Key])).FirstOrDefault(static problem => problem is not null);
            case JsonArray items when now is JsonArray others && others.Count == items.Count:
                return items.Select((item, i) => Difference($"{place}[{i}]", item, others[i])).FirstOrDefault(static problem => problem is not null);
            default:
                return JsonNode.DeepEquals(stored, now) ? null : $"{place} was {stored?.ToJsonString()} and is {now?.ToJsonString()}";
        }
    }
}
