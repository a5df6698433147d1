using System.Text;
using System.Text.Json.Nodes;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>An answer of <c>POST /v1/transactions</c>.</summary>
internal sealed record Answered(int Status, string Text)
{
    public JsonNode Json => JsonNode.Parse(Text)!;

    /// <summary>The status and the error's code, or the results of all parts.</summary>
    public string Summary => Status != 200 ? $"{Status} {Json["error"]!["code"]}"
        : string.Join(' ', Json["parts"]!.AsArray().Select(static part => part!["results"]!.ToJsonString()))
            .Replace('"', '\'');
}

/// <summary>Sends transactions as curl would. Single quotes in a request stand for double quotes.</summary>
internal static class TransactionHttp
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = Eventually.Deadline,
    };

    public static (string, string) Basic(string login) =>
        ("Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));

    /// <summary>Sends a request, and repeats it while the server says that nothing has happened.</summary>
    public static async Task<Answered> PostAsync(
        Uri endpoint, string request, params (string Name, string Value)[] headers)
    {
        Answered? answer = null;
        await Eventually.TrueAsync(
            async () =>
            {
                using var message = new HttpRequestMessage(HttpMethod.Post, new Uri(endpoint, "v1/transactions"));
                message.Content = new StringContent(request.Replace('\'', '"'));
                message.Headers.ExpectContinue = request.Length > 1_000_000;
                foreach ((string name, string value) in headers) { message.Headers.Add(name, value); }
                using HttpResponseMessage response = await Http.SendAsync(message);
                answer = new((int)response.StatusCode, await response.Content.ReadAsStringAsync());
                return answer.Status != 429;
            },
            "an answer other than 429");
        return answer!;
    }

    /// <summary>Runs a command that must succeed.</summary>
    public static string Run(this ClusterProcesses cluster, string command) =>
        Tool.Quorate([.. command.Split(' '), "--endpoints", cluster.Endpoints, "--timeout", "60"]).Succeeded();

    public static ClusterProcesses Start(int members, params string[] flags)
    {
        var cluster = new ClusterProcesses(
            members, "start", Directory.CreateTempSubdirectory("quorate-transactions-").FullName, flags);
        cluster.StartAll();
        return cluster;
    }
}
