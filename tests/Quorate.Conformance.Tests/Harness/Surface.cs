using System.CommandLine;
using System.CommandLine.Completions;
using Quorate.Admin;
using Quorate.Cli;
using Quorate.Etcd.Door;
using Quorate.Host;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.Settings;

namespace Quorate.Conformance.Tests;

/// <summary>What programs and people can rely on, one line for each thing: told by the parser of the command line, the tables of settings and RPCs, and a server that runs.</summary>
internal static class Surface
{
    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    public static readonly string[] Pages =
    [
        "/version", "/health", "/metrics", "/livez", "/readyz",
        .. RpcService.LivenessChecks.Select(static check => "/livez/" + check), .. RpcService.ReadinessChecks.Select(static check => "/readyz/" + check),
    ];

    // Other ways to what the tables of RPCs have.
    private static readonly string[] OtherPaths = ["/v3beta/kv/range", "/keyspaces/default/v3/kv/range"];

    /// <summary>All lines, in order.</summary>
    /// <param name="server">One of several members, so that it tells of peers too.</param>
    public static async Task<string[]> ReadAsync(ServerProcess server)
    {
        using var http = new HttpClient { BaseAddress = server.Endpoint };
        var lines = new List<string>(Of(CommandLine.Create(), "quorate"));
        lines.AddRange(Enum.GetValues<ExitCode>().Select(static code => $"exit-code {(int)code} {code}"));
        lines.AddRange(SettingKeys.All.SelectMany(static key => key.Spellings)
            .SelectMany(static key => new[] { $"json-setting {key.Json}", $"variable {key.Variable}" }));
        lines.AddRange(EtcdFlags.All.Except(EtcdFlags.Refused.Keys).Select(static flag => $"etcd-flag {flag}"));
        lines.AddRange(Services.Rpcs.All.Select(static rpc => rpc.Path).Concat(Services.Rpcs.Streams.Select(static rpc => rpc.Path)).Select(static path => $"rpc {path}"));
        lines.AddRange(Services.Rpcs.ByJsonPath.Keys.Concat(Services.Rpcs.StreamsByJsonPath.Keys).Select(static path => $"route POST {path}"));
        foreach (string path in OtherPaths)
        {
            using HttpResponseMessage answer = await http.PostAsync(path, new StringContent("""{"key":"YQ=="}"""));
            if (answer.IsSuccessStatusCode) { lines.Add($"route POST {path}"); }
        }

        using (HttpResponseMessage answer = await http.PostAsync(
            "/v1/transactions", new StringContent("""{"parts":[{"keyspace":"default","then":[["get","a"]]}]}""")))
        {
            if (answer.IsSuccessStatusCode) { lines.Add("route POST /v1/transactions"); }
        }

        foreach (string path in TransactionRoute.Paths.Except([TransactionRoute.Path]))
        {
            using HttpResponseMessage answer = await http.DeleteAsync(path);
            lines.AddRange(answer.Content.Headers.Allow.Select(method => $"route {method} {path}"));
        }

        foreach (string page in Pages)
        {
            using HttpResponseMessage answer = await http.GetAsync(page);
            if (answer.IsSuccessStatusCode) { lines.Add($"route GET {page}"); }
        }

        lines.AddRange(Metrics(await http.GetStringAsync("/metrics")));
        return [.. lines.Distinct().Order(StringComparer.Ordinal)];
    }

    // Verbs and their options by each name, and the words that an option takes if they are a few.
    private static IEnumerable<string> Of(Command verb, string path)
    {
        yield return $"verb {path}";
        foreach (Option option in verb.Options)
        {
            foreach (string name in option.Aliases.Prepend(option.Name)) { yield return $"option {path} {name}"; }
            if (option.ValueType == typeof(bool)) { continue; }
            foreach (CompletionItem word in option.GetCompletions(CompletionContext.Empty)) { yield return $"option {path} {option.Name} {word.Label}"; }
        }

        IEnumerable<string> below = verb.Subcommands.SelectMany(
            inner => inner.Aliases.Prepend(inner.Name).SelectMany(name => Of(inner, $"{path} {name}")));
        foreach (string line in below) { yield return line; }
    }

    // Names with their types, and each with its labels: name{label="value",...} number.
    private static IEnumerable<string> Metrics(string page)
    {
        foreach (string line in page.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.StartsWith("# TYPE ", StringComparison.Ordinal)) { yield return $"metric {line["# TYPE ".Length..]}"; }
            int start = line.IndexOf('{', StringComparison.Ordinal);
            if (line[0] == '#' || start < 0) { continue; }
            foreach (string part in line[(start + 1)..line.LastIndexOf('}')].Split("\",")) { yield return $"metric {line[..start]} {part.Split('=')[0]}"; }
        }
    }
}
