using System.Text.Json.Nodes;
using Quorate.Doors.Traces;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>A trace as the dashboard gets it; <c>Dashboard.md</c> has its members.</summary>
internal static class TraceReport
{
    /// <summary>Its number, how long ago it was, and what it is.</summary>
    public static JsonArray Of(long number, RequestTrace trace)
    {
        TracePart whole = trace.Parts[0];
        JsonObject told = NodeReport.Request(trace.Request.Request);
        told["took"] = Milliseconds(whole.To - whole.From);
        told["trace"] = trace.Id.ToHexString();
        if (trace.Request.Parent.SpanId != default) { told["isCalled"] = true; }
        if (trace.Leader is { } leader) { told["leader"] = leader; }
        told["parts"] = new JsonArray([.. trace.Parts.Skip(1).Select(part => new JsonArray(part.Node, part.Name, Milliseconds(part.From - whole.From), Milliseconds(part.To - part.From)))]);
        return new JsonArray(number, Environment.TickCount64 - trace.Request.Request.At, told);
    }

    // Microseconds count here.
    private static double Milliseconds(long nanoseconds) => Math.Round(nanoseconds / 1e6, 3);
}
