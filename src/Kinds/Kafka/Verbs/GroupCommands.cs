using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;

namespace Quorate.Kafka.Verbs;

/// <summary><c>quorate stream groups</c> and <c>lag</c>: who reads, and how far.</summary>
internal static class GroupCommands
{
    /// <summary>Creates <c>groups</c>.</summary>
    public static Verb Groups()
    {
        var options = new StreamOptions();
        Verb verb = options.AddTo(new Verb("groups", "Show all groups of consumers.", "quorate stream groups", "quorate stream groups --format json"));
        verb.SetAction(async (parsed, stop) =>
        {
            using StreamClient client = options.Connect(parsed);
            List<StreamGroup> groups = await client.GroupsAsync(stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (options.IsJson(parsed)) { output.WriteLine(new JsonObject { ["groups"] = new JsonArray([.. groups.Select(Json)]) }.ToJsonString()); }
            else
            {
                Table.Write(output,
                [
                    ["GROUP", "STATE", "MEMBERS", "PROTOCOL"],
                    .. groups.Select(static group => (string[])
                        [TerminalText.Clean(group.Name), group.State, Number(group.Members.Count), group.Protocol.Length == 0 ? "-" : TerminalText.Clean(group.Protocol)]),
                ]);
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    /// <summary>Creates <c>lag</c>.</summary>
    public static Verb Lag()
    {
        var name = new Argument<string?>("group") { Description = "The group. Default: all.", Arity = ArgumentArity.ZeroOrOne };
        var options = new StreamOptions();
        Verb verb = options.AddTo(new Verb(
            "lag", "Show how far groups are in each partition, and how many records they have yet to read; of a keyspace's changes, how many revisions. Exit code 3 if there is no such group.",
            "quorate stream lag", "quorate stream lag billing --format json")
        {
            name,
        });
        verb.SetAction(async (parsed, stop) =>
        {
            using StreamClient client = options.Connect(parsed);
            List<StreamGroup> groups = parsed.GetValue(name) is { } one ? await client.GroupsAsync([one], stop) : await client.GroupsAsync(stop);
            var places = new List<Place>();
            foreach (StreamGroup group in groups) { places.AddRange(await PlacesAsync(client, group, stop)); }
            if (parsed.GetValue(name) is { } asked && groups[0].State == "Dead" && places.Count == 0)
            {
                throw new CliException(ExitCode.Precondition, $"there is no group {TerminalText.Clean(asked)}.");
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (options.IsJson(parsed)) { output.WriteLine(new JsonObject { ["partitions"] = new JsonArray([.. places.Select(Json)]) }.ToJsonString()); }
            else
            {
                Table.Write(output,
                [
                    ["GROUP", "TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "READ BY"],
                    .. places.Select(static place => (string[])
                    [
                        TerminalText.Clean(place.Group), place.Partition.Topic, Number(place.Partition.Number), place.Committed < 0 ? "-" : Number(place.Committed), Number(place.End),
                        place.Committed < 0 ? "-" : Number(place.Lag), place.Reader is { } reader ? TerminalText.Clean($"{reader.Client} {reader.Host}") : "-",
                    ]),
                ]);
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // Partitions that it has read of, and those that its members read now.
    private static async Task<IEnumerable<Place>> PlacesAsync(StreamClient client, StreamGroup group, CancellationToken stop)
    {
        Dictionary<StreamPartition, long> committed = await client.CommittedAsync(group.Name, null, stop);
        Dictionary<StreamPartition, StreamMember> readers = [];
        foreach (StreamMember member in group.Members)
        {
            foreach (StreamPartition partition in member.Partitions) { readers[partition] = member; }
        }

        StreamPartition[] all = [.. committed.Keys.Union(readers.Keys).OrderBy(static partition => partition.Topic, StringComparer.Ordinal).ThenBy(static partition => partition.Number)];
        if (all.Length == 0) { return []; }
        Dictionary<StreamPartition, long> ends = await client.OffsetsAsync(all, TopicCalls.End, stop);
        return all.Select(partition => new Place(group.Name, partition, committed.GetValueOrDefault(partition, -1), ends[partition], readers.GetValueOrDefault(partition)));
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
    };

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private sealed record Place(string Group, StreamPartition Partition, long Committed, long End, StreamMember? Reader)
    {
        public long Lag => Math.Max(0, Partition.Between(Committed, End));
    }
}
