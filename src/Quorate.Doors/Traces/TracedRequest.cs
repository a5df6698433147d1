using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Core;

namespace Quorate.Doors.Traces;

/// <summary>A request that is traced, as its door tells of it once it has ended.</summary>
/// <param name="Name">Of its span, by OpenTelemetry's conventions for the protocol: <c>etcdserverpb.KV/Put</c>.</param>
/// <param name="Request">What there is to tell of any request. Its key stays in the cluster: no collector gets it.</param>
/// <param name="Begun">When it came, by <see cref="Stopwatch.GetTimestamp"/>.</param>
/// <param name="Parent">The client's call; default if the trace begins here.</param>
/// <param name="Shard">Whose log it was in.</param>
/// <param name="Attributes">Texts and numbers (int, long), by OpenTelemetry's names.</param>
public sealed record TracedRequest(string Name, SlowRequest Request, long Begun, ActivityContext Parent, ShardId Shard, ImmutableArray<KeyValuePair<string, object>> Attributes)
{
    /// <summary>It is the server's fault that it failed; null if it did not, or by the request's own.</summary>
    public string? Error { get; init; }

    /// <summary>The calls that the member made for the request. Each becomes a span.</summary>
    public ImmutableArray<TracedStep> Steps { get; init; } = [];

    /// <summary>The ids of its span, if others know them already. Default: null, they are chosen afterwards.</summary>
    internal ActivityContext? Span { get; init; }
}

/// <summary>A call that a member made for a request.</summary>
/// <param name="Name">The name of its span.</param>
/// <param name="Begun">When it began, by <see cref="Stopwatch.GetTimestamp"/>.</param>
/// <param name="Ended">When it ended, by the same clock.</param>
/// <param name="Attributes">As those of a request.</param>
public sealed record TracedStep(
    string Name, long Begun, long Ended, ImmutableArray<KeyValuePair<string, object>> Attributes);

/// <summary>A part of a trace: what a node did, and when, in nanoseconds of Unix time.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Name">What it did.</param>
/// <param name="From">When it began.</param>
/// <param name="To">When it had done it.</param>
public readonly record struct TracePart(string Node, string Name, long From, long To)
{
    /// <summary>The call that this part shows, if it shows one.</summary>
    public TracedStep? Step { get; init; }
}

/// <summary>Where a request's time went, on all nodes.</summary>
/// <param name="Request">The request.</param>
/// <param name="Id">The trace's.</param>
/// <param name="Leader">The node that led then; null if nobody did.</param>
/// <param name="Parts">The first is the whole request, at its door.</param>
public sealed record RequestTrace(TracedRequest Request, ActivityTraceId Id, string? Leader, ImmutableArray<TracePart> Parts);
