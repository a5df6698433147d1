using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Node;
using Quorate.S3.Door.Api;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Dashboard;

/// <summary>Serves <c>GET /bucket/key?chunks</c>, which only the dashboard can send.</summary>
internal static class ChunkHolders
{
    private const int MaxChunks = 256;

    /// <summary>It is authorized and counted like a HEAD of the object.</summary>
    public static S3Operation Operation { get; } =
        S3Operations.All.Single(static row => row.Name == "HeadObject") with { Serve = ServeAsync, IsBrief = false };

    /// <summary>True for a request of this operation.</summary>
    public static bool Matches(S3Exchange exchange) =>
        exchange is { IsDashboard: true, Key.Length: > 0 } && exchange.Query("chunks") is not null;

    private static async ValueTask ServeAsync(ApiCall call)
    {
        INodeClient node = call.Exchange.Keyspace.Node;
        Chunk[] chunks =
        [
            .. BodyQueries.BodiesOf(call.View, call.FindObject().Content)
                .SelectMany(static body => body.Chunks, Describe).Take(MaxChunks + 1),
        ];
        call.Exchange.ReleaseView();
        await Task.WhenAll(chunks.GroupBy(static chunk => chunk.Volume)
            .Select(volume => AddHoldersAsync(call.Exchange.Keyspace, volume, call.Exchange.Gone)))
            .ConfigureAwait(false);
        var page = new JsonObject
        {
            ["index"] =
                new JsonArray([.. node.NodesHosting(call.Exchange.Shard).Select(static id => Holder(id, null))]),
            ["chunks"] = new JsonArray([.. chunks.Take(MaxChunks).Select(static chunk => chunk.Json)]),
            ["more"] = chunks.Length > MaxChunks,
        };
        await call.Response.SendAsync(200, DashboardJson.Bytes(page), "application/json").ConfigureAwait(false);
    }

    private static Chunk Describe(StoredBody body, ChunkRef chunk) => new(
        new(body.Id, chunk.Number), chunk.Volume, new() { ["bytes"] = chunk.Length, ["volume"] = chunk.Volume.Value });

    private static async Task AddHoldersAsync(
        S3Keyspace keyspace, IGrouping<ShardId, Chunk> volume, CancellationToken stop)
    {
        INodeClient node = keyspace.Node;
        ErasureScheme code = node.Keyspaces.Find(volume.Key)?.VolumeOf(volume.Key)?.Erasure ?? default;
        List<ChunkLocation>? found = await new VolumeClient(node, keyspace.Upkeep)
            .LocateAsync(volume.Key, volume.Select(static chunk => chunk.Id), isFresh: false, stop)
            .ConfigureAwait(false);
        foreach ((Chunk chunk, ChunkLocation location) in volume.Zip(found ?? []))
        {
            if (!code.IsNone) { chunk.Json["erasure"] = code.ToString(); }
            chunk.Json["health"] = location.Health.ToString();
            chunk.Json["holders"] = new JsonArray(
                [.. location.Holders.Select(one => Holder(one.Replica.Node, code.IsNone ? null : one.Fragment))]);
        }
    }

    private static JsonObject Holder(NodeId member, int? fragment)
    {
        var holder = new JsonObject { ["member"] = MemberNames.IdOf(member) };
        if (fragment is not null) { holder["fragment"] = fragment; }
        return holder;
    }

    private sealed record Chunk(ChunkId Id, ShardId Volume, JsonObject Json);
}
