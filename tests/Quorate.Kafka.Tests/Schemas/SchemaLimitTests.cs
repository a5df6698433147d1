using Quorate.Kafka.Schemas;
using Xunit;
using static Quorate.Kafka.Tests.Schemas.Samples;

namespace Quorate.Kafka.Tests.Schemas;

public sealed class SchemaLimitTests
{
    [Fact]
    public void Long_and_deep_schemas_are_refused()
    {
        AssertRefused("longer than", () => Avro("'int'" + new string(' ', Schema.MaxLength)));
        AssertRefused("depth", () => Avro(Repeat(50_000, _ => "[")));
        AssertRefused("depth", () => Json(Repeat(50_000, _ => "{'not':")));
        AssertRefused("too deeply", () => Proto3(Repeat(50_000, _ => "message M {")));
        AssertRefused("too deeply", () => Proto3("option a = " + Repeat(50_000, _ => "{ a ")));
        AssertRefused("too deeply", () => Proto3("option " + Repeat(50_000, _ => "a.")));
    }

    [Fact]
    public void References_are_limited_in_number_and_type()
    {
        Schema schema = Json("{}");
        for (int i = 0; i < Schema.MaxReferences; i++) { schema = Json("{}", new SchemaReference($"{i}", schema)); }
        AssertRefused("more than", () => Json("{}", new SchemaReference("last", schema)));
        AssertRefused("has the type Json", () => Avro("'int'", new SchemaReference("a", schema)));
        AssertProblem("schema type", Avro("'int'"), schema);
    }

    [Fact]
    public void A_short_schema_that_expands_stops_at_its_limit_of_memory()
    {
        Schema schema = Json($"{{'$defs':{{'{new string('x', 4000)}':{{'oneOf':[{Repeat(2000, _ => "{},")}true]}}}}}}");
        var memory = new SchemaMemory(1 << 20);
        long before = GC.GetAllocatedBytesForCurrentThread();
        AssertRefused("too complex", () => schema.Validate(memory));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2 << 20);
        Assert.True(memory.IsExceeded);
    }

    [Fact]
    public void A_small_record_cannot_expand_without_end()
    {
        byte[] count = [0xFE, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F];
        AssertRefused("larger than", () => Avro("{'type':'array','items':'null'}").Decode(count));
        Schema endless = Avro("{'type':'record','name':'R','fields':[{'name':'r','type':'R'}]}");
        AssertRefused("too deeply", () => endless.Decode(count));
        byte[] groups = [0, .. Enumerable.Repeat<byte>(0x0B, 50_000)];
        AssertRefused("too deeply", () => Proto3("message M {}").Decode(groups));
    }

    [Theory]
    [InlineData(80, "number", null)]
    [InlineData(80, "string", "COMBINED_TYPE_SUBSCHEMAS_CHANGED")]
    [InlineData(2000, "number", "cannot be decided")]
    public void Paths_that_double_at_each_level_are_compared_once(int levels, string type, string? problem)
    {
        AssertProblem(problem, Chain(type), Chain("integer"));

        Schema Chain(string last) => Json("{'$ref':'#/$defs/0','$defs':{"
            + Repeat(levels, i => $"'{i}':{{'oneOf':[{{'$ref':'#/$defs/{i + 1}'}},{{'$ref':'#/$defs/{i + 1}'}}]}},")
            + $"'{levels}':{{'type':'{last}'}} }} }}");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_comparison_with_too_many_pairs_is_undecided()
    {
        AssertProblem("cannot be decided", Choice(i => i), Choice(i => 1999 - i));

        static Schema Choice(Func<int, int> value) =>
            Json($"{{'oneOf':[{Repeat(2000, i => $"{{'const':{value(i)}}},")}false]}}");
    }

    [Fact]
    public void A_pattern_with_nested_repetitions_is_paid_for_before_it_runs() => AssertProblem(
        "too complex",
        Json("{'properties':{'" + Repeat(200, _ => "ab") + "':true}}"),
        Json("{'patternProperties':{'(.*a.{0,30}){30}c':true}}"));

    [Fact]
    [Trait("Category", "Slow")]
    public void Ten_thousand_fields_are_within_the_limits() => Assert.All(
        [
            Avro("{'type':'record','name':'shop.Order','fields':["
                + Repeat(10_000, i => $",{{'name':'f{i}','type':['null','int'],'default':null}}")[1..] + "]}"),
            Json("{'properties':{" + Repeat(10_000, i => $",'f{i}':{{'type':['null','string']}}")[1..] + "}}"),
            Proto(Proto3($"message M {{ {Repeat(10_000, i => $"optional M f{i} = {i + 1};")} }}").Serialized),
        ],
        static schema => AssertProblem(null, schema, schema));

    private static string Repeat(int count, Func<int, string> part) =>
        string.Concat(Enumerable.Range(0, count).Select(part));
}
