using System.Text;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.DynamoDb.Door.Api;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>A response of the DynamoDB door.</summary>
internal sealed record RawTableResponse(int Status, JsonNode Json)
{
    /// <summary>The name of the error, or an empty string.</summary>
    public string Code => $"{Json["__type"]}".Split('#')[^1];
}

/// <summary>A small DynamoDB client that sends each request once. A single quote stands for a double quote.</summary>
internal static class RawDynamoDb
{
    public static async Task<RawTableResponse> AskAsync(
        this KindConnection connection, string operation, string json, params (string, string)[] headers)
    {
        RawS3Response response = await connection.CallAsync("POST /", Bytes(json), [Target(operation), .. headers]);
        return new(response.Status, JsonNode.Parse(response.Body)!);
    }

    /// <summary>Repeats a request while the server is unavailable.</summary>
    public static async Task<RawTableResponse> AskUntilServedAsync(
        this KindConnection connection, string operation, string json, params (string, string)[] headers)
    {
        var closed = new RawTableResponse(500, new JsonObject());
        RawTableResponse last = closed;
        await Eventually.TrueAsync(
            async () => (last = await connection.TryAsync(open => open.AskAsync(operation, json, headers), closed))
                is { Status: not 500, Code: not "ThrottlingException" },
            operation,
            () => last.Json.ToJsonString());
        return last;
    }

    /// <summary>The same, and asserts that it then succeeds.</summary>
    public static async Task<JsonNode> DemandAsync(
        this KindConnection connection, string operation, string json, params (string, string)[] headers)
    {
        RawTableResponse response = await connection.AskUntilServedAsync(operation, json, headers);
        if (response.Status != 200) { Assert.Fail($"{operation}: {response.Json}"); }
        return response.Json;
    }

    public static byte[] Bytes(string json) => Encoding.UTF8.GetBytes(json.Replace('\'', '"'));

    public static byte[] Request(string operation, byte[] body, UserLogin? key = null) =>
        RawS3.Request("POST /", body, key, Target(operation));

    public static (string, string) Target(string operation) =>
        ("x-amz-target", TableOperations.All.FirstOrDefault(one => one.Name == operation)?.Target ?? operation);
}
