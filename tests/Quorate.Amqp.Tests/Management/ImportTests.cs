using System.Text.Json;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Management.Definitions;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Amqp.Tests.Management;

/// <summary>Imports into a machine in memory. The samples use ' for ".</summary>
public sealed class ImportTests : IDisposable
{
    private const string Topology = "'queues':[{'name':'q'}],'exchanges':[{'name':'e','type':'direct'}]";

    private readonly TestDoor _door = new();

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData("classic", "{'message-ttl':9,'alternate-exchange':'b'}", 9L, "b")]
    [InlineData("classic", "{'ha-mode':'all'}", null, null)]
    [InlineData("classic", "{}", null, null)]
    [InlineData("quorum", "{}", null, null)]
    [InlineData("classic", null, 5L, "a")]
    [InlineData("quorum", null, 5L, "a")]
    public async Task A_policy_stays_until_another_replaces_it(string type, string? second, long? ttl, string? other)
    {
        _door.Queues.Level = FeatureLevel.FifthRelease - 1;
        foreach (string? definition in (string?[])["{'message-ttl':5,'alternate-exchange':'a'}", second])
        {
            string policy = definition is null ? "" : $"{{'name':'p','pattern':'','definition':{definition}}}";
            await ImportAsync($"{{'default_queue_type':'{type}',{Topology},'policies':[{policy}]}}");
        }

        using IReadView view = await ReadAsync();
        QueueDefinition queue = QueueQueries.Queue(view, "/", "q")!;
        Assert.Equal((ttl, type), (queue.Settings().MessageTtl, queue.Policy["x-queue-type"]?.Text ?? "classic"));
        Assert.Equal(other, QueueQueries.Exchanges(view, "/").Last().Policy["alternate-exchange"]?.Text);
    }

    [Theory]
    [InlineData("^q", 9L)]
    [InlineData("(?<!x)q", null)]
    public async Task An_imported_policy_reaches_later_queues_if_its_pattern_is_supported(string pattern, long? later)
    {
        foreach ((int level, int ttl) in new[] { (FeatureLevel.FifthRelease - 1, 5), (FeatureLevel.FifthRelease, 9) })
        {
            _door.Queues.Level = level;
            string policy = $"'name':'p','pattern':'{pattern}','definition':{{'message-ttl':{ttl},'ha-mode':'all'}}";
            await ImportAsync($"{{{Topology},'policies':[{{{policy}}}]}}");
        }

        _door.Queues.Declare("q2");
        Assert.Equal((9, later), (TtlOf("q"), TtlOf("q2")));
        HttpCall.Send(_door, "DELETE /api/policies/%2F/p", "");
        Assert.Equal(later is null ? 9 : null, TtlOf("q"));

        long? TtlOf(string queue) => QueueQueries.Queue(_door.Queues.Store, "/", queue)!.Settings().MessageTtl;
    }

    [Fact]
    public async Task The_queue_type_undefined_is_the_default_type()
    {
        await ImportAsync("{'queues':[{'name':'q','arguments':{'x-queue-type':'undefined'}}]}");

        using IReadView view = await ReadAsync();
        Assert.Equal("classic", QueueQueries.Queue(view, "/", "q")!.Settings().Type);
    }

    private async Task<IReadView> ReadAsync() => (await _door.ReadAsync(ShardId.First, ReadLevel.Local)).View!;

    private async Task ImportAsync(string file)
    {
        using JsonDocument fields = JsonDocument.Parse(file.Replace('\'', '"'));
        using IReadView view = await ReadAsync();
        await using var json = new Utf8JsonWriter(Stream.Null);
        Task import = DefinitionsImport.RunAsync(
            new(_door, ShardId.First, view, KvCaller.Nobody, json, CancellationToken.None)
            {
                Target = new Target("/"),
                Fields = fields.RootElement,
            }).AsTask();
        _door.Run(1000);
        Assert.True(import.IsCompleted);
        await import;
    }
}
