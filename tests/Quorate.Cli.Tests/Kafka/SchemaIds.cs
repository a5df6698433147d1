using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>The ids of the schema registry, which clients cache and records carry.</summary>
internal sealed class SchemaIds : IdSample
{
    public override string[] Kinds => ["kafka"];

    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value) =>
        [await to("kafka").RegisterAsync(value)];

    public override Task<string?> FindAsync(Func<string, KindConnection> to, string id) => to("kafka").TitleOfAsync(id);
}
