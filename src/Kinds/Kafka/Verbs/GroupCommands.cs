using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using static Quorate.Kafka.Verbs.TopicCommands;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream groups</c> and <c>lag</c>.</summary>
internal static class GroupCommands
{
    /// <summary>Creates <c>groups</c>.</summary>
    public static Verb Groups() => new Verb(
        "groups", "List the consumer groups with their state and number of members.",
        "quorate stream groups", "quorate stream groups --format json").Runs(GroupsAsync);

    /// <summary>Creates <c>lag</c>.</summary>
    public static Verb Lag()
    {
        var name = new Argument<string?>("group")
        {
            Description = "Id of the consumer group. Default: all groups.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var verb = new Verb(
            "lag",
            "Show the committed offset, end offset and lag of consumer groups in each partition. "
            + "In a change topic, lag counts revisions. Exits with 3 if the group does not exist.",
            "quorate stream lag", "quorate stream lag billing --format json")
        {
            name,
        };
        return verb.Runs(async run =>
        {
            string? asked = run.Parsed.GetValue(name);
            List<string> names = asked is null ? await run.Client.GroupNamesAsync(run.Stop) : [asked];
            List<StreamGroup> groups = await run.Client.GroupsAsync(names, run.Stop);
            var places = new List<Place>();
            foreach (StreamGroup group in groups) { places.AddRange(await PlacesAsync(run.Client, group, run.Stop)); }
            if (asked is not null && groups[0].State == "Dead" && places.Count == 0)
            {
                KafkaClient.Demand(StreamError.GroupIdNotFound, $"group {asked}");
            }

            if (run.IsJson)
            {
                var rows = new JsonArray([.. places.Select(Json)]);
                run.Output.WriteLine(new JsonObject { ["partitions"] = rows }.ToJsonString());
                return;
            }

            Table.Write(run.Output,
            [
                ["GROUP", "TOPIC", "PARTITION", "COMMITTED-OFFSET", "END-OFFSET", "LAG", "CONSUMER"],
                .. places.Select(static place => (string[])
                [
                    TerminalText.Clean(place.Group), place.Partition.Topic, Number(place.Partition.Number),
                    place.Committed < 0 ? "-" : Number(place.Committed), Number(place.End),
                    place.Committed < 0 ? "-" : Number(place.Lag),
                    place.Reader is { } reader ? TerminalText.Clean($"{reader.Client} {reader.Host}") : "-",
                ]),
            ]);
            foreach (Place held in places.Where(static one => one.Holder is not null)
                .DistinctBy(static one => one.Partition))
            {
                run.Output.WriteLine(
                    $"Consumers of {held.Partition} wait for the transaction {TerminalText.Clean(held.Holder!)}. "
                    + "See 'quorate transaction list'.");
            }
        });
    }

    private static async Task GroupsAsync(StreamRun run)
    {
        List<StreamGroup> groups = await run.Client.GroupsAsync(await run.Client.GroupNamesAsync(run.Stop), run.Stop);
        if (run.IsJson)
        {
            var rows = new JsonArray([.. groups.Select(Json)]);
            run.Output.WriteLine(new JsonObject { ["groups"] = rows }.ToJsonString());
            return;
        }

        Table.Write(run.Output,
        [
            ["GROUP", "STATE", "MEMBERS", "PROTOCOL"],
            .. groups.Select(static group => (string[])
            [
                TerminalText.Clean(group.Name), group.State, Number(group.Members.Count),
                group.Protocol.Length == 0 ? "-" : TerminalText.Clean(group.Protocol),
            ]),
        ]);
    }

    // The partitions in which the group has a committed offset, and those that are assigned to its members.
    private static async Task<IEnumerable<Place>> PlacesAsync(
        StreamClient client, StreamGroup group, CancellationToken stop)
    {
        Dictionary<StreamPartition, long> committed = await client.CommittedAsync(group.Name, null, stop);
        Dictionary<StreamPartition, StreamMember> readers = [];
        foreach (StreamMember member in group.Members)
        {
            foreach (StreamPartition partition in member.Partitions) { readers[partition] = member; }
        }

        StreamPartition[] all = [.. committed.Keys.Union(readers.Keys).Order(StreamPartition.Order)];
        if (all.Length == 0) { return []; }
        Dictionary<StreamPartition, (long Offset, string? Holder)> ends = await client.EndsAsync(all, stop);
        return all.Select(one => new Place(
            group.Name, one, committed.GetValueOrDefault(one, -1), ends[one].Offset, readers.GetValueOrDefault(one),
            ends[one].Holder));
    }

    private static JsonObject Json(StreamGroup group) => new()
    {
        ["name"] = group.Name,
        ["state"] = group.State,
        ["protocol"] = group.Protocol,
        ["members"] = new JsonArray([.. group.Members.Select(static member => new JsonObject { ["client"] = member.Client, ["host"] = member.Host, ["partitions"] = member.Partitions.Count })]),
    };

    private static JsonObject Json(Place place) => new()
    {
        ["group"] = place.Group,
        ["topic"] = place.Partition.Topic,
        ["partition"] = place.Partition.Number,
        ["committed"] = place.Committed < 0 ? null : place.Committed,
        ["end"] = place.End,
        ["lag"] = place.Committed < 0 ? null : place.Lag,
        ["client"] = place.Reader?.Client,
        ["host"] = place.Reader?.Host,
        ["heldBy"] = place.Holder,
    };

    private sealed record Place(
        string Group, StreamPartition Partition, long Committed, long End, StreamMember? Reader, string? Holder)
    {
        public long Lag => Math.Max(0, Partition.Between(Committed, End));
    }
}
