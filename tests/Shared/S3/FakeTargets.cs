using System.Text.Json.Nodes;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.Fixtures;

/// <summary>Queues in memory, in the keyspace <c>work</c> by default.</summary>
internal sealed class FakeTargets : IEventRelay
{
    public List<(RelayTarget Target, JsonNode Message)> Received { get; } = [];

    public List<string> Traces { get; } = [];

    /// <summary>Says whether a queue takes a batch of this size.</summary>
    public Func<string, int, bool> Accepts { get; set; } = static (name, _) => name != "missing";

    public int Batches { get; private set; }

    public string? DefaultKeyspaceOf(string service) => service == "sqs" ? "work" : null;

    public Task<RelayResult> SendAsync(
        RelayTarget target, IReadOnlyList<RelayedEvent> events, RelayCursor? cursor, CancellationToken stop)
    {
        if (!Accepts(target.Name, events.Count)) { return Task.FromResult(new RelayResult(0, "It refuses.")); }
        Batches++;
        Traces.AddRange(events.Select(static one => one.Trace));
        Received.AddRange(events.Select(one => (target, JsonNode.Parse(one.Json)!)));
        return Task.FromResult(new RelayResult(cursor?.Last ?? 0));
    }
}
