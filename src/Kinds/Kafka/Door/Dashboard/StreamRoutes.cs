using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.FrontDoors.Dashboard;
using Quorate.FrontDoors.Dashboard.Keys;
using Quorate.FrontDoors.Etcd;
using Quorate.FrontDoors.Host;
using Quorate.Kafka.Door.Figures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Kafka.Door;

/// <summary>
/// What the page of streams asks a node for, every other second: topics and groups whose names have what is looked for, and all of the one topic or group that is opened.
/// </summary>
internal static class StreamRoutes
{
    private const int MostRows = 200;
    private const int MostDetails = 1000;

    // The page shows all topics and groups, so it takes the role root of the keyspace's own users.
    private static async ValueTask<DashboardAnswer?> ObjectionAsync(
        DoorHost? host, string keyspace, DashboardRequest request)
    {
        if (host?.Doors.OfType<EtcdServer>().FirstOrDefault()?.ServiceOf(keyspace) is not { } service)
        {
            return KeyRoutes.AskForLogin(keyspace);
        }

        (EtcdCall call, DashboardAnswer? refusal) =
            await EtcdCaller.IdentifyAsync(service, keyspace, request).ConfigureAwait(false);
        return refusal ?? (await service.Served.Access.Judge(EtcdAccess.Root, call).ConfigureAwait(false) is null
            ? null
            : KeyRoutes.AskForLogin(keyspace, $"Only users of {keyspace} with the role root see its topics here."));
    }

    /// <summary>Answers the page.</summary>
    public static async ValueTask<DashboardAnswer> ServeAsync(
        DoorHost? host, INodeClient node, Catalog catalog, DashboardRequest request)
    {
        if (!request.Session.IsRoot) { return DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, "Topics and groups are shown to users with the role root."); }
        Keyspace[] all = [.. node.Keyspaces.All.Where(static keyspace => keyspace.Machine == KafkaKind.Machine.Id)];
        string? name = RequestBody.Text(request.Body, "keyspace");
        if (all.FirstOrDefault(keyspace => name is null or "" || keyspace.Name == name) is not { } keyspace)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status404NotFound, "There is no such keyspace of event streams. 'quorate start --kafka-listen' makes one.");
        }

        ReadResult read = await node.ReadAsync(keyspace.Shard, ReadLevel.Local, request.Stop).ConfigureAwait(false);
        if (read.View is not { } view) { return DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, $"This node does not hold {keyspace.Name}, or not yet."); }
        using (view)
        {
            if (KafkaKind.Machine.IsProtected(view)
                && await ObjectionAsync(host, keyspace.Name, request).ConfigureAwait(false) is { } refusal)
            {
                return refusal;
            }

            var figures = StreamFigures.Read(node, catalog, view);
            string find = RequestBody.Text(request.Body, "find") ?? "";
            TopicFigures[] topics = [.. figures.Topics.Where(topic => topic.Name.Contains(find, StringComparison.OrdinalIgnoreCase))];
            GroupFigures[] groups = [.. figures.Groups.Where(group => group.Name.Contains(find, StringComparison.OrdinalIgnoreCase)).OrderByDescending(static group => group.Lag)];
            var answer = new JsonObject
            {
                ["keyspaces"] = new JsonArray([.. all.Select(static one => (JsonNode)one.Name)]),
                ["keyspace"] = keyspace.Name,
                ["topics"] = new JsonArray([.. topics.Take(MostRows).Select(Describe)]),
                ["moreTopics"] = Math.Max(0, topics.Length - MostRows),
                ["groups"] = new JsonArray([.. groups.Take(MostRows).Select(group => Describe(view, group))]),
                ["moreGroups"] = Math.Max(0, groups.Length - MostRows),
            };
            if (figures.Topics.FirstOrDefault(topic => topic.Name == RequestBody.Text(request.Body, "topic")) is { } topic) { answer["topic"] = Details(topic); }
            if (figures.Groups.FirstOrDefault(group => group.Name == RequestBody.Text(request.Body, "group")) is { } group) { answer["group"] = Details(view, group); }
            return DashboardAnswer.Json(answer);
        }
    }

    private static JsonObject Describe(TopicFigures topic)
    {
        var row = new JsonObject { ["name"] = topic.Name, ["partitions"] = topic.Partitions.Length };
        if (topic.IsChanges) { return row; }
        (row["records"], row["appended"], row["bytes"]) = (topic.Records, topic.Appended, topic.Bytes);
        return row;
    }

    private static JsonObject Describe(IReadView view, GroupFigures group)
    {
        var row = new JsonObject
        {
            ["name"] = group.Name,
            ["state"] = group.State.Phase switch
            {
                GroupPhase.Empty => "nobody reads",
                GroupPhase.Stable => "reads",
                _ => "shares the partitions",
            },
            ["members"] = group.State.Phase == GroupPhase.Empty ? 0 : GroupQueries.Members(view, group.State.Number).Count,
        };
        if (group.Places.IsEmpty) { return row; }
        (row["lag"], row["topics"]) = (group.Lag, string.Join(", ", group.Places.Select(static place => place.Topic).Distinct().Take(10)));
        return row;
    }

    private static JsonObject Details(TopicFigures topic) => new()
    {
        ["name"] = topic.Name,
        ["settings"] = new JsonObject([.. topic.Settings.Select(static setting => KeyValuePair.Create<string, JsonNode?>(setting.Key, setting.Value))]),
        ["partitions"] = new JsonArray(
        [
            .. topic.Partitions.Take(MostDetails).Select(static (PartitionExtent partition, int number) => (JsonNode)new JsonObject
            {
                ["partition"] = number, ["start"] = partition.Start, ["next"] = partition.Next, ["bytes"] = partition.Bytes,
            }),
        ]),
    };

    private static JsonObject Details(IReadView view, GroupFigures group) => new()
    {
        ["name"] = group.Name,
        ["generation"] = group.State.Generation,
        ["protocol"] = group.State.Protocol,
        ["members"] = new JsonArray(
        [
            .. GroupQueries.Members(view, group.State.Number).Take(MostDetails).Select(static member => (JsonNode)new JsonObject
            {
                ["id"] = member.Facts.Id, ["client"] = member.Facts.ClientId, ["host"] = member.Facts.Host,
            }),
        ]),
        ["places"] = new JsonArray(
        [
            .. group.Places.Take(MostDetails).Select(static place => (JsonNode)new JsonObject
            {
                ["topic"] = place.Topic, ["partition"] = place.Partition, ["offset"] = place.Offset, ["lag"] = place.Lag,
            }),
        ]),
    };
}
