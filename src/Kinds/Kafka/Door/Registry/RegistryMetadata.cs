using System.Text.Json.Nodes;

namespace Quorate.Kafka.Door.Registry;

/// <summary>The calls by which consoles identify a registry.</summary>
internal static class RegistryMetadata
{
    public static ValueTask IdAsync(RegistryCall call)
    {
        var clusters = new JsonObject
        {
            ["kafka-cluster"] = call.Session.Keyspace.ClusterId,
            ["schema-registry-cluster"] = "schema-registry",
        };
        var scope = new JsonObject { ["path"] = new JsonArray(), ["clusters"] = clusters };
        return call.Reply(new JsonObject { ["scope"] = scope, ["id"] = "" }.ToJsonString());
    }

    public static ValueTask VersionAsync(RegistryCall call)
    {
        string? version = typeof(RegistryMetadata).Assembly.GetName().Version?.ToString(fieldCount: 3);
        return call.Reply(new JsonObject { ["version"] = version, ["commitId"] = "" }.ToJsonString());
    }
}
