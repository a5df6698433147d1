using System.Buffers.Binary;
using System.Diagnostics;
using Quorate.Core;

namespace Quorate.Doors.Traces;

/// <summary>Who sends traces.</summary>
/// <param name="Service">Its <c>service.name</c>.</param>
/// <param name="Instance">Its <c>service.instance.id</c>; other nodes have their names.</param>
/// <param name="Version">Of this program.</param>
public sealed record OtlpResource(string Service, string Instance, string Version);

/// <summary>
/// Traces as OTLP has them: an ExportTraceServiceRequest (opentelemetry-proto, trace.proto). Written by hand: one node tells what several did, each a resource of its own, which an SDK does
/// not do, and of all its fields these are few.
/// </summary>
internal static class OtlpMessage
{
    private const int VarInt = 0;
    private const int Fixed64 = 1;
    private const int Bytes = 2;

    private const int InternalKind = 1;
    private const int ServerKind = 2;
    private const int ErrorStatus = 2;

    /// <summary>The message.</summary>
    /// <param name="traces">What was traced.</param>
    /// <param name="sender">This node.</param>
    public static byte[] Write(IReadOnlyList<RequestTrace> traces, OtlpResource sender)
    {
        var spans = traces.SelectMany(static trace => SpansOf(trace)).GroupBy(static span => (span.Node, span.IsSender));
        var message = new ByteWriter();
        foreach (var node in spans)
        {
            Message(message, 1, resourceSpans =>
            {
                Message(resourceSpans, 1, resource =>
                {
                    Attribute(resource, 1, "service.name", sender.Service);
                    Attribute(resource, 1, "service.instance.id", node.Key.IsSender ? sender.Instance : node.Key.Node);
                    if (node.Key.IsSender) { Attribute(resource, 1, "service.version", sender.Version); }
                });
                Message(resourceSpans, 2, scopeSpans =>
                {
                    Message(scopeSpans, 1, static scope => Text(scope, 1, "quorate"));
                    foreach ((string _, bool _, Action<ByteWriter> write) in node) { Message(scopeSpans, 2, write); }
                });
            });
        }

        return message.ToArray();
    }

    private static IEnumerable<(string Node, bool IsSender, Action<ByteWriter> Write)> SpansOf(RequestTrace trace)
    {
        ActivitySpanId request = trace.Request.Span?.SpanId ?? ActivitySpanId.CreateRandom();
        string self = trace.Parts[0].Node;
        for (int i = 0; i < trace.Parts.Length; i++)
        {
            (TracePart part, bool isRequest) = (trace.Parts[i], i == 0);
            yield return (part.Node, part.Node == self, span => WriteSpan(span, trace, part, isRequest, request));
        }
    }

    private static void WriteSpan(ByteWriter span, RequestTrace trace, TracePart part, bool isRequest, ActivitySpanId request)
    {
        TracedRequest traced = trace.Request;
        Span<byte> id = stackalloc byte[16];
        trace.Id.CopyTo(id);
        Field(span, 1, id);
        (isRequest ? request : ActivitySpanId.CreateRandom()).CopyTo(id[..8]);
        Field(span, 2, id[..8]);
        if (!isRequest || traced.Parent.SpanId != default)
        {
            (isRequest ? traced.Parent.SpanId : request).CopyTo(id[..8]);
            Field(span, 4, id[..8]);
        }

        Text(span, 5, part.Name);
        Number(span, 6, isRequest ? ServerKind : InternalKind);
        Time(span, 7, part.From);
        Time(span, 8, part.To);
        if (part.Node == trace.Leader) { Attribute(span, 9, "quorate.leader", true); }
        foreach ((string name, object value) in part.Step?.Attributes ?? []) { Attribute(span, 9, name, value); }
        if (!isRequest) { return; }
        foreach ((string name, object value) in traced.Attributes) { Attribute(span, 9, name, value); }
        if (traced.Request.Times is { Entry: { Value: > 0 } entry }) { Attribute(span, 9, "quorate.log.index", (long)entry.Value); }
        if (traced.Error is not { } error) { return; }
        Attribute(span, 9, "error.type", error);
        Message(span, 15, status =>
        {
            Text(status, 2, traced.Request.Status);
            Number(status, 3, ErrorStatus);
        });
    }

    private static void Attribute(ByteWriter to, int field, string name, object value) => Message(to, field, pair =>
    {
        Text(pair, 1, name);
        Message(pair, 2, any =>
        {
            switch (value)
            {
                case bool flag: Number(any, 2, flag ? 1 : 0); break;
                case int number: Number(any, 3, number); break;
                case long number: Number(any, 3, number); break;
                default: Text(any, 1, value.ToString() ?? ""); break;
            }
        });
    });

    private static void Message(ByteWriter to, int field, Action<ByteWriter> write)
    {
        var inner = new ByteWriter();
        write(inner);
        Field(to, field, inner.Written);
    }

    private static void Field(ByteWriter to, int field, ReadOnlySpan<byte> value)
    {
        Tag(to, field, Bytes);
        to.Bytes(value);
    }

    private static void Text(ByteWriter to, int field, string value)
    {
        Tag(to, field, Bytes);
        to.Text(value);
    }

    private static void Number(ByteWriter to, int field, long value)
    {
        Tag(to, field, VarInt);
        to.VarUInt(unchecked((ulong)value));
    }

    private static void Time(ByteWriter to, int field, long nanoseconds)
    {
        Tag(to, field, Fixed64);
        BinaryPrimitives.WriteInt64LittleEndian(to.Reserve(8), nanoseconds);
    }

    private static void Tag(ByteWriter to, int field, int type) => to.VarUInt((ulong)((field << 3) | type));
}
