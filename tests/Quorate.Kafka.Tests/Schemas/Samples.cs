using Quorate.Kafka.Schemas;
using Xunit;

namespace Quorate.Kafka.Tests.Schemas;

/// <summary>Builds schemas from short texts, in which an apostrophe stands for JSON's quotation mark.</summary>
internal static class Samples
{
    public const string AvroOrder = """
        {'fields':[{'type':{'type':'long'},'name':'id','order':'ascending','z':1,'a':2},
          {'name':'next','type':['null','shop.Order'],'default':null,'aliases':['b','a']},
          {'name':'state','type':{'type':'enum','name':'State','namespace':'','symbols':['A','B'],'default':'A'}},
          {'name':'price','type':{'type':'bytes','logicalType':'decimal','precision':4,'scale':2}},
          {'name':'tags','type':{'type':'map','values':{'type':'array','items':'float'}}},
          {'name':'hash','type':{'type':'fixed','name':'Hash','size':2}}],
         'doc':'é','aliases':['shop.Old'],'name':'shop.Order','type':'record'}
        """;

    public static string Quoted(string text) => text.Replace('\'', '"');

    public static Schema Avro(string text, params SchemaReference[] references) =>
        Schema.Parse(SchemaType.Avro, Quoted(text), references).Validate();

    public static Schema Json(string text, params SchemaReference[] references) =>
        Schema.Parse(SchemaType.Json, Quoted(text), references).Validate();

    public static Schema Proto(string text, params SchemaReference[] references) =>
        Schema.Parse(SchemaType.Protobuf, text, references).Validate();

    public static Schema Proto3(string text, params SchemaReference[] references) =>
        Proto($"syntax = 'proto3'; {text}", references);

    public static string ProtoText(string name)
    {
        using var reader = new StreamReader(typeof(Samples).Assembly.GetManifestResourceStream($"{name}.proto")!);
        return reader.ReadToEnd();
    }

    public static void AssertRefused(string reason, Func<object> action) =>
        Assert.Contains(reason, Assert.Throws<SchemaException>(action).Message, StringComparison.Ordinal);

    public static void AssertProblem(string? problem, Schema reader, Schema writer)
    {
        IReadOnlyList<string> found = reader.ProblemsReading(writer);
        if (problem is null) { Assert.Empty(found); }
        else { Assert.Contains(problem, string.Join('\n', found), StringComparison.Ordinal); }
    }
}
