using System.Diagnostics;

namespace Quorate.Doors.Traces;

/// <summary>The headers of W3C Trace Context, with which a consumer continues the trace of a request.</summary>
/// <param name="Parent">The value of <c>traceparent</c>.</param>
/// <param name="State">The value of <c>tracestate</c>, if there is one.</param>
internal sealed record TraceHeaders(string Parent, string? State = null)
{
    /// <summary>The name of the header that identifies the trace and the span.</summary>
    public const string ParentName = "traceparent";

    /// <summary>The name of the header with the data of tracing vendors.</summary>
    public const string StateName = "tracestate";

    private const int MaxStateLength = 512; // The standard asks to pass on at least this much.

    /// <summary>The names and values, for a record or a message that has no <c>traceparent</c> of its own.</summary>
    public IEnumerable<(string Name, string Value)> All =>
        State is null ? [(ParentName, Parent)] : [(ParentName, Parent), (StateName, State)];

    /// <summary>Reads a request's headers. Returns null without a valid parent, and drops an unusable state.</summary>
    public static TraceHeaders? Parse(string? parent, string? state)
    {
        if (!ActivityContext.TryParse(parent, null, out ActivityContext context)) { return null; }
        bool isUsable = state is { Length: > 0 and <= MaxStateLength }
            && !state.AsSpan().ContainsAnyExceptInRange(' ', '~');
        return Of(context, isUsable ? state : null);
    }

    /// <summary>The headers that name a span as the parent.</summary>
    public static TraceHeaders Of(ActivityContext span, string? state) => new(
        $"00-{span.TraceId}-{span.SpanId}-{(span.TraceFlags.HasFlag(ActivityTraceFlags.Recorded) ? "01" : "00")}",
        state);
}
