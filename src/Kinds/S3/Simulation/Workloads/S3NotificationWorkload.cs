using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.S3.Machine.Events;
using Quorate.S3.Machine.Index;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>
/// Clients that write new objects to a bucket with notification rules. In the end, each object must have exactly one
/// event. A second rule names a destination that does not exist, whose events must stay and must delay no others.
/// </summary>
internal sealed record S3NotificationWorkload : SimWorkload
{
    private const string Bucket = "notified";

    private readonly List<(string Key, HistoryOperation Operation)> _written = [];
    private int _busy;

    /// <summary>The name of the S3 keyspace.</summary>
    public required string Source { get; init; }

    /// <summary>The name of a keyspace that has <see cref="ISimEvents"/>.</summary>
    public required string Target { get; init; }

    /// <summary>True if the bucket has the second rule.</summary>
    public bool HasMissingTarget { get; init; }

    public override string Name => "s3-notifications";

    public override History History { get; } = new();

    public override int Operations => History.Operations.Count(static one => one.Outcome != HistoryOutcome.Failed);

    public override int Acknowledged => History.Operations.Count(static one => one.Outcome == HistoryOutcome.Ok);

    public override bool IsIdle => _busy == 0;

    public override void Start(SimCluster cluster, long end)
    {
        SimS3Door door = cluster.S3Of(cluster.Created.Find(Source)!.Shard);
        door.HasRelay = true;
        ISimEvents events = EventsOf(cluster);
        string arn = $"arn:aws:{events.Door.Sinks[0].Service}:us-east-1:{Target}:";
        SimRequest rules = new SimRequest("PUT", $"/{Bucket}?notification", "x-amz-skip-destination-validation: true")
            .WithXml("<NotificationConfiguration>" + Rule("sent/", events.Name)
                + (HasMissingTarget ? Rule("kept/", "missing") : "") + "</NotificationConfiguration>");
        Prng random = cluster.StreamFor($"{Name} at {cluster.Now}");
        for (int i = 0; i < Clients; i++)
        {
            Continue(cluster, new(door, random.Split((ulong)i)), [new("PUT", $"/{Bucket}"), rules], end);
        }

        string Rule(string prefix, string name) =>
            $"<QueueConfiguration><Queue>{arn}{name}</Queue><Event>s3:ObjectCreated:*</Event><Filter><S3Key>"
            + $"<FilterRule><Name>prefix</Name><Value>{prefix}</Value></FilterRule></S3Key></Filter>"
            + "</QueueConfiguration>";
    }

    public override void Settle(SimCluster cluster)
    {
        ShardId index = cluster.Created.Find(Source)!.Shard;
        cluster.S3Of(index).Settle();
        cluster.RunUntil(_ => IsSent(), TimeSpan.FromMinutes(1));

        // The last events may have left a commit record, whose review would change the settled state.
        cluster.Transactions?.Drain(TimeSpan.FromMinutes(1));

        bool IsSent()
        {
            using IReadView? view = cluster.LeaderOf(index)?.Core!.OpenLocalView(index);
            return view is not null && Outbox.All(view).TrueForAll(static one => one.Key.Target.Name == "missing");
        }
    }

    public override void Finish(SimCluster cluster)
    {
        JsonNode[][] logs =
        [
            .. EventsOf(cluster).EventsIn(cluster, Target).Select(static log =>
                log.Select(static text => JsonNode.Parse(text)!["Records"]![0]!["s3"]!["object"]!).ToArray()),
        ];
        foreach (string[] numbers in logs.Select(static log => log.Select(one => $"{one["sequencer"]}").ToArray()))
        {
            bool isOrdered = numbers.SequenceEqual(numbers.Distinct().Order(StringComparer.Ordinal));
            cluster.Demand(isOrdered, SimCheck.Histories, "a log has an event twice, or out of order");
        }

        ((ISimState)cluster).Read(Source, slot: 0, view =>
        {
            IEnumerable<string> waiting = Outbox.All(view)
                .SelectMany(outbox => outbox.Events(view, after: 0, int.MaxValue)).Select(static one => one.Key);
            ILookup<string, string> events = logs.SelectMany(static log => log).Select(static one => $"{one["key"]}")
                .Concat(waiting).ToLookup(static key => key);
            foreach ((string key, HistoryOperation operation) in _written)
            {
                bool exists = ObjectQueries.Find(view, BucketQueries.Find(view, Bucket)!, key) is not null;
                cluster.Demand(exists || operation.Outcome != HistoryOutcome.Ok, SimCheck.Histories, $"{key} is lost");
                int count = events[key].Count();
                cluster.Demand(
                    count == (exists ? 1 : 0), SimCheck.Histories,
                    $"{key} {(exists ? "exists" : "does not exist")}, and has {count} events");
            }

            return 0;
        });
    }

    public override void Check()
    {
        // Finish compares the final state with all requests.
    }

    private ISimEvents EventsOf(SimCluster cluster) =>
        (ISimEvents)SimKinds.Of(cluster.Created.Find(Target)!.Machine).Parts!;

    private void Continue(SimCluster cluster, SimS3Client client, ImmutableArray<SimRequest> setUp, long end) =>
        cluster.After(client.Random.Between(1_000, setUp.IsEmpty ? 150_000 : 20_000), () =>
        {
            if (cluster.Now >= end)
            {
                client.Close();
                return;
            }

            (SimRequest request, HistoryOperation? write) =
                setUp.IsEmpty ? NewWrite(cluster, client) : (setUp[0], null);
            _busy++;
            client.Send(request, response =>
            {
                _busy--;
                cluster.Demand(
                    response.IsSuccess || response.IsFailure || response.Code == "BucketAlreadyOwnedByYou",
                    SimCheck.Answers, $"{request} is answered with {response}");
                HistoryEventType type = response.IsSuccess ? HistoryEventType.Ok
                    : response.IsUnknown ? HistoryEventType.Info : HistoryEventType.Fail;
                if (write is not null) { History.Complete(write, type, cluster.Now); }
                Continue(cluster, client, setUp.IsEmpty || response.IsFailure ? setUp : setUp[1..], end);
            });
        });

    private (SimRequest, HistoryOperation?) NewWrite(SimCluster cluster, SimS3Client client)
    {
        string key = $"{(HasMissingTarget && client.Random.Chance(1, 5) ? "kept" : "sent")}/{_written.Count}";
        _written.Add((key, History.Invoke(_written.Count, "write", cluster.Now, key)));

        // Some bodies go to volumes.
        byte[] body = Encoding.ASCII.GetBytes(key.PadRight(client.Random.Chance(1, 10) ? 300 : 0));
        return (new("PUT", $"/{Bucket}/{key}") { Body = body }, _written[^1].Operation);
    }
}
