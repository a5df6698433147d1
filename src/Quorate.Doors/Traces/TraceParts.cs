using Quorate.Core;
using Quorate.Node;

namespace Quorate.Doors.Traces;

/// <summary>Makes the parts of a trace of what the nodes have stamped. Parts that took no time are left out.</summary>
internal static class TraceParts
{
    /// <summary>Waiting for the node's loop.</summary>
    public const string Queue = "queue";

    /// <summary>On the way into the log: to the leader and back, or waiting for one.</summary>
    public const string Log = "log";

    /// <summary>On its way to the disk.</summary>
    public const string Sync = "sync";

    /// <summary>Until a majority had it.</summary>
    public const string Replicate = "replicate";

    /// <summary>The same for what is in no log: until a majority had said that the leader still leads.</summary>
    public const string Confirm = "confirm";

    /// <summary>From there into the state, and to the answer.</summary>
    public const string Apply = "apply";

    /// <summary>The whole request, and what its own node did.</summary>
    /// <param name="node">Its name.</param>
    /// <param name="request">The request, with the stamps of what its client has waited for.</param>
    /// <param name="moments">Of its entry, in nanoseconds of Unix time; default: not known.</param>
    /// <param name="clock">By which stamps are told.</param>
    public static IEnumerable<TracePart> Own(
        string node, TracedRequest request, EntryTimestamps moments, ClockLook clock)
    {
        long begun = clock.Of(request.Begun);
        yield return new(node, request.Name, begun, begun + (request.Request.Took.Ticks * 100));
        foreach (TracedStep step in request.Steps)
        {
            yield return new(node, step.Name, clock.Of(step.Begun), clock.Of(step.Ended)) { Step = step };
        }

        if (request.Request.Times is not { } times) { yield break; }
        TracePart[] stages =
        [
            new(node, Queue, clock.Of(times.Submitted), clock.Of(times.Dequeued)),
            new(node, Log, clock.Of(times.Dequeued), clock.Of(times.Appended)),
            moments is { Appended: > 0, Synced: > 0 } // Nobody has waited for this disk if the others were quicker, but it took its time.
                ? new(node, Sync, moments.Appended, moments.Synced)
                : new(node, Sync, clock.Of(times.Appended), clock.Of(times.Synced)),
            new(node, times.Entry == LogIndex.Zero ? Confirm : Replicate, clock.Of(times.Synced), clock.Of(times.Committed)),
            new(node, Apply, clock.Of(times.Committed), clock.Of(times.Done)),
        ];
        foreach (TracePart stage in stages)
        {
            if (stage.To > stage.From) { yield return stage; }
        }
    }

    /// <summary>What another node did with the request's entry. Only of the leader the others are waited for.</summary>
    /// <param name="node">Its name.</param>
    /// <param name="moments">In nanoseconds of Unix time.</param>
    /// <param name="leads">Whether it led.</param>
    public static IEnumerable<TracePart> Other(string node, EntryTimestamps moments, bool leads)
    {
        if (moments.Appended > 0 && moments.Synced > moments.Appended) { yield return new(node, Sync, moments.Appended, moments.Synced); }
        if (leads && moments.Synced > 0 && moments.Committed > moments.Synced) { yield return new(node, Replicate, moments.Synced, moments.Committed); }
        if (moments.Committed > 0 && moments.Applied > moments.Committed) { yield return new(node, Apply, moments.Committed, moments.Applied); }
    }
}
