using System.Collections.Immutable;
using Google.Protobuf;

namespace Quorate.TestKit;

/// <summary>A span as a collector reads it, field by field of opentelemetry-proto's trace.proto.</summary>
public sealed record OtlpSpan(string Trace, string Id, string Parent, string Name, long Kind, long From, long To, long Status, ImmutableSortedDictionary<string, object> Attributes, ImmutableSortedDictionary<string, object> Resource)
{
    /// <summary>Which node told of it, or was told of.</summary>
    public string Node => (string)Resource["service.instance.id"];

    /// <summary>The spans of an ExportTraceServiceRequest.</summary>
    public static ImmutableArray<OtlpSpan> Read(byte[] message) =>
    [
        .. from resourceSpans in Messages(Fields(message), 1)
           let resource = Pairs(Messages(resourceSpans, 1).Single(), 1)
           from scopeSpans in Messages(resourceSpans, 2)
           from span in Messages(scopeSpans, 2)
           select new OtlpSpan(
               Hex(span, 1), Hex(span, 2), Hex(span, 4), Text(span, 5), (long)span[6].Single(), (long)span[7].Single(), (long)span[8].Single(),
               Messages(span, 15).Select(static status => (long)status[3].Single()).SingleOrDefault(), Pairs(span, 9), resource),
    ];

    private static IEnumerable<ILookup<int, object>> Messages(ILookup<int, object> fields, int field) => fields[field].Select(static value => Fields((byte[])value));

    private static string Hex(ILookup<int, object> fields, int field) => Convert.ToHexStringLower((byte[])(fields[field].SingleOrDefault() ?? Array.Empty<byte>()));

    private static string Text(ILookup<int, object> fields, int field) => System.Text.Encoding.UTF8.GetString((byte[])fields[field].Single());

    private static ImmutableSortedDictionary<string, object> Pairs(ILookup<int, object> fields, int field) =>
        Messages(fields, field).ToImmutableSortedDictionary(static pair => Text(pair, 1), static pair => Value(Messages(pair, 2).Single()), StringComparer.Ordinal);

    private static object Value(ILookup<int, object> any) => any.Contains(1) ? Text(any, 1) : any.Contains(2) ? (long)any[2].Single() == 1 : any[3].Single();

    private static ILookup<int, object> Fields(byte[] message)
    {
        var input = new CodedInputStream(message);
        var fields = new List<(int Field, object Value)>();
        for (uint tag = input.ReadTag(); tag != 0; tag = input.ReadTag())
        {
            fields.Add((WireFormat.GetTagFieldNumber(tag), WireFormat.GetTagWireType(tag) switch
            {
                WireFormat.WireType.Varint => input.ReadInt64(),
                WireFormat.WireType.Fixed64 => (long)input.ReadFixed64(),
                WireFormat.WireType.Fixed32 => (long)input.ReadFixed32(),
                _ => input.ReadBytes().ToByteArray(),
            }));
        }

        return fields.ToLookup(static one => one.Field, static one => one.Value);
    }
}
