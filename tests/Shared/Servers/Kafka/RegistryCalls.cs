using System.Text;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Calls the schema registry that belongs to the keyspace and the member of a Kafka connection.</summary>
internal static class RegistryCalls
{
    /// <summary>Sends a request with a JSON Schema that has a title, and repeats it during an election.</summary>
    public static Task<RawS3Response> CallRegistryAsync(
        this KindConnection kafka, string line, string title = "", UserLogin? user = null)
    {
        var body = new JsonObject { ["schemaType"] = "JSON", ["schema"] = $$"""{"title":"{{title}}"}""" };
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user?.Name}:{user?.Password}"));
        return kafka.Side!.InsistAsync(
            line, Encoding.UTF8.GetBytes(body.ToJsonString()),
            user is null ? [] : [("authorization", $"Basic {login}")]);
    }

    /// <summary>Registers a schema for the values of the topic <c>list</c>, and returns its id.</summary>
    public static async Task<string> RegisterAsync(this KindConnection kafka, string title, UserLogin? user = null)
    {
        RawS3Response response = await kafka.CallRegistryAsync("POST /subjects/list-value/versions", title, user);
        Assert.True(response.Status == 200, response.Text);
        return $"{JsonNode.Parse(response.Body)!["id"]}";
    }

    /// <summary>Returns the title of a schema, or null if the id is unknown.</summary>
    public static async Task<string?> TitleOfAsync(this KindConnection kafka, string id)
    {
        RawS3Response response = await kafka.CallRegistryAsync($"GET /schemas/ids/{id}/schema");
        Assert.True(response.Status is 200 or 404, response.Text);
        return (string?)JsonNode.Parse(response.Body)!["title"];
    }
}
