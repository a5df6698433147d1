using System.Reflection;
using System.Text.Json.Nodes;
using Quorate.Doors;
using Quorate.Seeding;
using Xunit;

namespace Quorate.Cli.Tests.Seeding;

/// <summary>What a kind can store, and a reset therefore removes, needs a field in the seed's schema.</summary>
public sealed class SeedCoverageTests
{
    private static readonly JsonNode Schema = JsonNode.Parse(SeedSchema.ReadText())!;

    // The names that differ from their fields. Null marks what no seed needs.
    private static readonly Dictionary<string, string?> Fields = new()
    {
        ["None"] = null,
        ["Acceleration"] = null, // It cannot be enabled.
        ["Encryption"] = null, // The cluster decides whether objects are encrypted.
        ["Location"] = "region",
        ["VirtualHost"] = "vhost",
        ["Exchange"] = "exchanges",
        ["Queue"] = "queues",
        ["Binding"] = "bindings",
        ["AccessKey"] = "users",
    };

    [Fact]
    public void Each_kind_has_its_sections() => Assert.All(
        DoorTable.Kinds.All.SelectMany(static kind => kind.SeedSections),
        static section => Assert.NotNull(Schema["properties"]![section]));

    [Theory]
    [InlineData("s3", "BucketDocument")]
    [InlineData("redis", "KeyType")]
    public void Each_setting_and_type_has_a_field(string kind, string list) =>
        Assert.All(Enum.GetNames(TypeOf(kind, list)), name => AssertField(kind, name));

    [Fact]
    public void Each_definition_of_a_broker_has_a_field()
    {
        var prefixes = (byte[][])TypeOf("amqp", "QueueReset").GetMethod("Definitions")!.Invoke(null, null)!;
        IEnumerable<string> names = prefixes.Select(static one => Enum.GetName(TypeOf("amqp", "RowKind"), one[^1])!);
        Assert.All(names, static name => AssertField("amqp", name == "Policy" ? "Policies" : name));
    }

    private static Type TypeOf(string kind, string name) =>
        Assembly.Load($"Quorate.{char.ToUpperInvariant(kind[0])}{kind[1..]}.Machine").GetTypes()
            .Single(type => type.Name == name);

    private static void AssertField(string kind, string name)
    {
        if (Fields.GetValueOrDefault(name, name) is not { } field) { return; }
        Assert.True(
            Schema["properties"]![field] is not null || $"{Schema["definitions"]![kind]}"
                .Contains($"\"{field}\": {{", StringComparison.OrdinalIgnoreCase),
            $"A reset removes {name} of {kind}, but a seed has no field for it.");
    }
}
