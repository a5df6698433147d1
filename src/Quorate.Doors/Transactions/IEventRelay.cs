using System.Text.Json.Nodes;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>Appends the events of one kind of keyspace to the queues or topics of another. Thread-safe.</summary>
internal interface IEventRelay
{
    /// <summary>
    /// Returns the keyspace of an ARN that names none: the only one of the service's kind, or else the one with the
    /// kind's name. Returns null if no kind has the service.
    /// </summary>
    string? DefaultKeyspaceOf(string service);

    /// <summary>Appends events in one transaction.</summary>
    /// <param name="target">The queue or topic.</param>
    /// <param name="events">From 1 to <see cref="TransactionLimits.MaxOperations"/> events.</param>
    /// <param name="cursor">Their numbers. Without a cursor, a repeated call appends them again.</param>
    /// <param name="stop">Ends the planning.</param>
    Task<RelayResult> SendAsync(
        RelayTarget target, IReadOnlyList<RelayedEvent> events, RelayCursor? cursor, CancellationToken stop);
}

/// <summary>An event on its way to a queue or a topic.</summary>
/// <param name="Key">Events with the same key go to the same partition.</param>
/// <param name="Json">The message.</param>
internal readonly record struct RelayedEvent(string Key, string Json)
{
    /// <summary>The X-Ray trace header of the request that has caused it, or empty.</summary>
    public string Trace { get; init; } = "";
}

/// <summary>What became of a batch of events.</summary>
/// <param name="Position">Unless there is a problem, the target has all events up to this number.</param>
/// <param name="Problem">Why the batch is not known to have arrived, in whole sentences; or null.</param>
/// <param name="IsTransient">True if the target was unavailable, and false if it has refused the batch.</param>
/// <param name="IsDenied">True if the user may not write to the target.</param>
internal readonly record struct RelayResult(
    ulong Position, string? Problem = null, bool IsTransient = false, bool IsDenied = false);

/// <summary>Describes how a kind of keyspace receives events.</summary>
/// <param name="Service">The service in the ARNs of its queues or topics.</param>
/// <param name="Append">
/// Returns the operation of a transaction that appends an event to the queue or topic with a name. The operation must
/// be refused unless the event is stored.
/// </param>
internal sealed record EventSink(string Service, Func<string, RelayedEvent, JsonArray> Append);
