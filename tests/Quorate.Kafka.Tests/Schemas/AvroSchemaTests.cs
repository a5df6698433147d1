using Quorate.Kafka.Schemas;
using Xunit;
using static Quorate.Kafka.Tests.Schemas.Samples;

namespace Quorate.Kafka.Tests.Schemas;

public sealed class AvroSchemaTests
{
    private const string Decimal = "{'type':'bytes','logicalType':'decimal',";
    private const string Fixed = "{'type':'fixed','size':1,'name':";
    private const string OfConnect =
        "{'type':'bytes','connect.name':'org.apache.kafka.connect.data.Decimal','connect.parameters':{'scale':";

    private const string Millis = "{'type':'long','logicalType':'timestamp-millis'}";

    [Fact]
    public void The_canonical_form_is_that_of_Java_and_the_normalized_one_sorts()
    {
        string expected = Quoted("""
            {'type':'record','name':'Order','namespace':'shop','doc':'é','fields':[
            {'name':'id','type':'long','z':1,'a':2},
            {'name':'next','type':['null','Order'],'default':null,'aliases':['b','a']},
            {'name':'state','type':{'type':'enum','name':'State','namespace':'','symbols':['A','B'],'default':'A'}},
            {'name':'price','type':{'type':'bytes','logicalType':'decimal','precision':4,'scale':2}},
            {'name':'tags','type':{'type':'map','values':{'type':'array','items':'float'}}},
            {'name':'hash','type':{'type':'fixed','name':'Hash','size':2}}],'aliases':['Old']}
            """).ReplaceLineEndings("");
        Assert.Equal(expected, Avro(AvroOrder).Canonical);
        Assert.Contains(Quoted("'a':2,'z':1"), Avro(AvroOrder).Normalized, StringComparison.Ordinal);
        Assert.Contains(Quoted("['a','b']"), Avro(AvroOrder).Normalized, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{'name':'a','type':'Nope'}", "R.a: the type 'Nope'")]
    [InlineData("{'name':'a-b','type':'int'}", "'a-b' is invalid")]
    [InlineData("{'name':'a','type':'int'},{'name':'a','type':'int'}", "already defined")]
    [InlineData("{'name':'a','type':{'type':'fixed','name':'R','size':1}}", "already defined")]
    [InlineData("{'name':'a','type':['int','int']}", "twice")]
    [InlineData("{'name':'a','type':[['int']]}", "contains a union")]
    [InlineData("{'name':'a','type':'string','default':null}", "default")]
    [InlineData("{'name':'a','type':'int','default':3000000000}", "default")]
    [InlineData(@"{'name':'\ud800','type':'int'}", "not valid JSON")]
    public void An_invalid_field_is_refused(string fields, string reason) => AssertRefused(reason, () => With(fields));

    [Theory]
    [InlineData("'double'", "['int','float']", null)]
    [InlineData("'double'", "'long'", "TYPE_NARROWED")]
    [InlineData("'string'", "'bytes'", "TYPE_NARROWED")]
    [InlineData("['float','long']", "'int'", "TYPE_NARROWED")]
    [InlineData("['float','int']", "'int'", "UNION_BRANCH_HIDDEN")]
    [InlineData("['float','int','null']", "['float','int']", null)]
    [InlineData("['double','int']", "'int'", null)]
    [InlineData($"[{Fixed}'b.F'}},{Fixed}'a.F'}}]", Fixed + "'a.F'}", "UNION_BRANCH_HIDDEN")]
    [InlineData($"[{Fixed}'a.F'}},{Fixed}'b.F'}}]", Fixed + "'a.F'}", null)]
    [InlineData("{'type':'int','connect.type':'int8'}", "{'type':'int','connect.type':'int16'}", "TYPE_NARROWED")]
    [InlineData("{'type':'int','connect.type':'int16'}", "'int'", "TYPE_NARROWED")]
    [InlineData("'int'", "{'type':'int','connect.type':'int16'}", null)]
    [InlineData(OfConnect + "'3'}}", OfConnect + "'2'}}", "LOGICAL_TYPE")]
    [InlineData(OfConnect + "'2'}}", Decimal + "'precision':9,'scale':2}", null)]
    [InlineData(Decimal + "'precision':9,'scale':4}", Decimal + "'precision':9,'scale':2}", "LOGICAL_TYPE")]
    [InlineData(Decimal + "'precision':8}", Decimal + "'precision':9}", "lower precision")]
    [InlineData(Decimal + "'precision':9}", Decimal + "'precision':8,'scale':0}", null)]
    [InlineData(Decimal + "'precision':9}", "'bytes'", "LOGICAL_TYPE")]
    [InlineData($"['null',{Millis}]", "{'type':'long','logicalType':'timestamp-micros'}", "LOGICAL_TYPE")]
    [InlineData(Millis, "{'type':'int','logicalType':'date'}", "LOGICAL_TYPE")]
    [InlineData(Millis, "{'type':'long','connect.name':'io.debezium.time.MicroTimestamp'}", "LOGICAL_TYPE")]
    [InlineData(Millis, "{'type':'long','connect.name':'io.debezium.time.Timestamp'}", null)]
    [InlineData(Millis, "'long'", null)]
    [InlineData("'int'", "'long'", "TYPE_MISMATCH")]
    [InlineData("['null','bytes']", "'string'", null)]
    [InlineData("['null','int']", "['int','string']", "MISSING_UNION_BRANCH")]
    [InlineData("{'type':'map','values':'float'}", "{'type':'map','values':'double'}", "TYPE_MISMATCH")]
    [InlineData("{'type':'fixed','name':'F','size':1}", "{'type':'fixed','name':'a.F','size':2}", "FIXED_SIZE")]
    [InlineData("{'type':'fixed','name':'F','size':1}", "{'type':'fixed','name':'G','size':1}", "NAME_MISMATCH")]
    [InlineData("{'type':'fixed','name':'F','size':1,'aliases':['G']}", "{'type':'fixed','name':'G','size':1}", null)]
    [InlineData("{'type':'enum','name':'E','symbols':['A']}", "{'type':'enum','name':'E','symbols':['B']}", "'B'")]
    [InlineData(
        "{'type':'enum','name':'E','symbols':['A'],'default':'A'}", "{'type':'enum','name':'E','symbols':['B']}", null)]
    public void Types_are_resolved(string reader, string writer, string? problem) =>
        AssertProblem(problem, Avro(reader), Avro(writer));

    [Theory]
    [InlineData("", null)]
    [InlineData("{'name':'c','type':'int'}", "READER_FIELD_MISSING_DEFAULT_VALUE at R.c")]
    [InlineData("{'name':'c','type':['int','null'],'default':null}", null)]
    [InlineData("{'name':'c','type':'int','aliases':['a']}", null)]
    [InlineData("{'name':'c','type':'int','aliases':['a']},{'name':'a','type':'int'}", "ALIAS_HIDES_FIELD")]
    [InlineData("{'name':'b','type':'int','aliases':['a']}", "cannot be decided")]
    public void Fields_are_resolved(string fields, string? problem) =>
        AssertProblem(problem, With(fields), With("{'name':'a','type':'int'},{'name':'b','type':'int'}"));

    [Fact]
    public void A_referenced_type_is_written_by_name_and_compared_by_content()
    {
        Schema old = Avro("['R']", new SchemaReference("R", With("")));
        Assert.Equal(Quoted("['R']"), old.Canonical);
        AssertProblem("R.a", Avro("['R']", new SchemaReference("R", With("{'name':'a','type':'int'}"))), old);
    }

    [Fact]
    public void A_record_becomes_plain_JSON()
    {
        byte[] data = [3, 0, 2, 2, 0xFB, 2, 2, 0x6B, 3, 16, 0, 0, 0xC0, 0x3F, 0, 0, 0xC0, 0x7F, 0, 0, 1, 2];
        Assert.Equal(
            Quoted("{'id':-2,'next':null,'state':'B','price':-0.05,'tags':{'k':[1.5,'NaN']},'hash':'AQI='}"),
            Avro(AvroOrder).Decode(data));
        AssertRefused("ends inside", () => Avro(AvroOrder).Decode(data.AsMemory(..^1)));
        AssertRefused("bytes remain", () => Avro("'int'").Decode(data));
        Assert.Equal(Quoted("'AQI='"), Avro("'bytes'").Decode(data.AsMemory(^2)));
    }

    private static Schema With(string fields) => Avro($"{{'type':'record','name':'R','fields':[{fields}]}}");
}
