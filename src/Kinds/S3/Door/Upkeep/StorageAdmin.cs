using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;
using Quorate.StateMachines.Cluster;

namespace Quorate.S3.Door.Upkeep;

/// <summary>One page of an operator's command.</summary>
/// <param name="Items">What it has found.</param>
/// <param name="Count">The number of things that it has handled.</param>
/// <param name="Next">The payload that asks for the next page; null at the end.</param>
internal sealed record AdminPage(JsonNode[] Items, long Count, ByteWriter? Next);

/// <summary>The operator's commands about volumes. They reply in pages of JSON, so that no call takes long.</summary>
internal static class StorageAdmin
{
    public const string Status = "storage-status";
    public const string Check = "storage-check";
    public const string GiveUp = "storage-give-up";

    private const int PageVolumes = 64;

    /// <summary>Returns the commands of a member.</summary>
    /// <param name="upkeep">Returns the member's upkeep, or null while its door is not open.</param>
    public static ImmutableArray<KindCommand> CommandsOf(Func<StorageUpkeep?> upkeep) =>
    [
        Paged(Status, request => StatusAsync(request, new(request.Node, upkeep()))),
        Paged(Check, request => ObjectCheck.RunAsync(request, new(request.Node, upkeep()))),
        Paged(GiveUp, request => GiveUpAsync(request, new(request.Node, upkeep()))),
    ];

    /// <summary>Reads the position in a request. An empty payload means the start.</summary>
    public static T PositionOf<T>(KindRequest request, T start, ValueDecoder<T> read)
    {
        if (request.Payload.IsEmpty) { return start; }
        var reader = new ByteReader(request.Payload.Span);
        T position = read(ref reader);
        return reader.AtEnd ? position : throw new KindCommandException("The position of the page is malformed.");
    }

    private static KindCommand Paged(string name, Func<KindRequest, Task<AdminPage>> run) => new(name, async request =>
    {
        AdminPage page = await run(request).ConfigureAwait(false);
        var json = new JsonObject
        {
            ["items"] = new JsonArray(page.Items),
            ["count"] = page.Count,
            ["next"] = page.Next is null ? null : Convert.ToBase64String(page.Next.Written),
        };
        return Encoding.UTF8.GetBytes(json.ToJsonString());
    });

    private static async Task<AdminPage> StatusAsync(KindRequest request, VolumeClient client)
    {
        int first = PositionOf(request, 0, static (ref from) => from.ReadCount(int.MaxValue));
        KeyspaceVolume[] volumes = [.. request.Keyspace.Volumes.Skip(first).Take(PageVolumes)];
        VolumeStatus?[] statuses = await Task.WhenAll(
            volumes.Select(volume => client.StatusAsync(volume.Shard, request.Stop).AsTask())).ConfigureAwait(false);
        ReadResult read = await request.Node.ReadAsync(request.Node.ClusterShard, ReadLevel.Local, request.Stop)
            .ConfigureAwait(false);
        using IReadView? members = read.View;
        var next = new ByteWriter();
        next.VarUInt((ulong)first + PageVolumes);
        return new(
            [.. volumes.Zip(statuses, (volume, status) => Describe(request.Node, volume, status, members))],
            volumes.Length, volumes.Length == PageVolumes ? next : null);
    }

    private static JsonObject Describe(
        INodeClient node, KeyspaceVolume volume, VolumeStatus? status, IReadView? members) =>
        new()
        {
            ["volume"] = volume.Shard.Value,
            ["erasure"] = volume.Erasure.IsNone ? null : volume.Erasure.ToString(),
            ["chunks"] = status?.Head.Chunks,
            ["bytes"] = status?.Head.ContentBytes,
            ["degraded"] = status?.Count(ChunkHealth.Degraded),
            ["unavailable"] = status?.Count(ChunkHealth.Unavailable),
            ["lost"] = status?.Count(ChunkHealth.Lost),
            ["replicas"] = status is null ? null : new JsonArray([.. status.Replicas.Select(replica => new JsonObject
            {
                ["member"] = $"{replica.Node.Value:x}",
                ["name"] = members is null ? null : MemberQueries.Find(members, replica.Node)?.Name,
                ["voter"] = replica.IsVoter,
                ["standby"] = node.PlacementMap?.IsStandby(replica.Node) == true,
                ["reachable"] = replica.IsReachable,
                ["chunks"] = status.HeldBy(replica.Replica),
            })]),
        };

    // Strikes unreachable replicas from the chunks that cannot be read without them. It deletes no file and no row.
    private static async Task<AdminPage> GiveUpAsync(KindRequest request, VolumeClient client)
    {
        (int place, ChunkId? after) = PositionOf<(int, ChunkId?)>(request, (0, null), static (ref from) =>
            (from.ReadCount(int.MaxValue), from.Bool() ? ChunkId.Read(ref from) : null));
        if (place >= request.Keyspace.Volumes.Length) { return new([], 0, Next: null); }
        ShardId volume = request.Keyspace.Volumes[place].Shard;
        VolumeStatus status = await client.StatusAsync(volume, request.Stop).ConfigureAwait(false)
            ?? throw NoQuorum(volume);
        ReplicaId[] dead = [.. status.Members.Except(status.Reachable)];
        LedgerRow[] page = !status.Sets.Any(one => IsStuck(one.Set)) ? []
            : await client.ListAsync(volume, after, isFresh: true, request.Stop).ConfigureAwait(false)
                ?? throw NoQuorum(volume);
        ChunkId[] stuck = [.. page.Where(row => IsStuck(row.Set)).Select(static row => row.Id)];
        foreach (ReplicaId replica in stuck.Length == 0 ? [] : dead)
        {
            LedgerResult result = await client.ProposeAsync(volume, LedgerCommands.Lost(replica, stuck), request.Stop)
                .ConfigureAwait(false);
            if (!result.IsDone) { throw NoQuorum(volume); }
        }

        var next = new ByteWriter();
        next.VarUInt((ulong)(page.Length == 0 ? place + 1 : place));
        next.Bool(page.Length > 0);
        page.LastOrDefault()?.Id.Write(next);
        return new([], stuck.Length, next);

        bool IsStuck(HolderSet set) =>
            status.HealthOf(set) >= ChunkHealth.Unavailable && dead.Any(one => set.FragmentOf(one) is not null);
    }

    private static KindCommandException NoQuorum(ShardId volume) => new(
        $"The volume {volume.Value} has no quorum. Start its members, or run 'quorate recover' if they are gone.");
}
