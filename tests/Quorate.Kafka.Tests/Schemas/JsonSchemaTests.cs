using Quorate.Kafka.Schemas;
using Xunit;
using static Quorate.Kafka.Tests.Schemas.Samples;

namespace Quorate.Kafka.Tests.Schemas;

public sealed class JsonSchemaTests
{
    private const string Modern = "'$schema':'https://json-schema.org/draft/2020-12/schema'";
    private const string Closed = "'additionalProperties':false";
    private const string Tree = Modern + ",'$dynamicAnchor':'n','items':{'$dynamicRef':'#n'";
    private const string Unevaluated = Modern + ",'unevaluatedItems':false";
    private const string HasA = "'properties':{'a':{'type':'string'}}";

    [Fact]
    public void Only_the_normalized_form_sorts()
    {
        Schema schema = Json("{ 'type': 'number', 'enum': [2, 1.0] }");
        Assert.Equal(Quoted("{'type':'number','enum':[2,1.0]}"), schema.Canonical);
        Assert.Equal(Quoted("{'enum':[2,1.0],'type':'number'}"), schema.Normalized);
        Assert.Equal("[2]", schema.Decode("[ 2 ]"u8.ToArray()));
    }

    [Theory]
    [InlineData("[]", "an object or a Boolean")]
    [InlineData("{'type':'record'}", "not a type")]
    [InlineData("{'properties':{'a':{'minLength':-1}}}", "#/properties/a/minLength")]
    [InlineData("{'required':true}", "array of strings")]
    [InlineData("{'$ref':'#'}", "circle")]
    [InlineData("{'$ref':'#/definitions/a'}", "neither in this schema")]
    [InlineData("{'$ref':'other.json'}", "reads no files or URLs")]
    public void An_invalid_schema_is_refused(string text, string reason) => AssertRefused(reason, () => Json(text));

    [Theory]
    [InlineData("'type':'number'", "'type':'integer'", null)]
    [InlineData("'type':'integer'", "'type':'number'", "TYPE_NARROWED")]
    [InlineData("'type':['null','string']", "'type':'string'", null)]
    [InlineData("'type':['number','integer']", "'type':['integer','number']", null)]
    [InlineData("'type':['null','string']", "'type':['null','string','array']", "SUM_TYPE_NARROWED")]
    [InlineData("'type':'string','enum':['a']", "'type':'string','enum':['a','b']", "ENUM_ARRAY_NARROWED")]
    [InlineData("'allOf':[{'const':1},{'const':1}]", "'allOf':[{'const':1}]", null)]
    [InlineData("'enum':[1.0,2]", "'enum':[1]", null)]
    [InlineData("'maxLength':1", "'maxLength':2", "MAX_LENGTH_DECREASED")]
    [InlineData("'minimum':1,'multipleOf':0.1", "'minimum':2,'multipleOf':0.3", null)]
    [InlineData("'minimum':1,'exclusiveMinimum':true", "'minimum':1", "EXCLUSIVE_MINIMUM_ADDED")]
    [InlineData("'pattern':'a'", "'pattern':'b'", "PATTERN_CHANGED")]
    [InlineData("'not':{'type':'number'}", "'not':{'type':'integer'}", "NOT_TYPE_EXTENDED")]
    [InlineData(HasA, "'type':'object'", "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at #/properties/a")]
    [InlineData(HasA, Closed, null)]
    [InlineData(HasA, "'patternProperties':{'^a':{'type':'string'}}", null)]
    [InlineData(HasA, "'patternProperties':{'(?=a)':{'type':'string'}}", "cannot be decided")]
    [InlineData(Closed, $"{HasA},{Closed}", "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL")]
    [InlineData(Closed, "'type':'object'", "ADDITIONAL_PROPERTIES_REMOVED")]
    [InlineData($"{HasA},'required':['a']", HasA, "REQUIRED_ATTRIBUTE_ADDED")]
    [InlineData("'properties':{'a':{'default':1}},'required':['a']", HasA, "REQUIRED_ATTRIBUTE_ADDED")]
    [InlineData("'enum':['a','b']", "'const':'a'", null)]
    [InlineData("'type':['string','null'],'enum':['a',null]", "'type':'string','enum':['a']", null)]
    [InlineData("'type':['string','null'],'enum':['b',null]", "'type':'string','enum':['a']", "COMBINED_TYPE")]
    [InlineData("'oneOf':[{'type':'null'},{'type':'string'}]", "'type':['string','null']", null)]
    [InlineData("'oneOf':[{'type':'integer'},{'type':'number'}]", "'type':'integer'", "ONE_OF_OVERLAPS")]
    [InlineData("'oneOf':[{'const':1},{'enum':[1,2]}]", "'oneOf':[{'const':1},{'const':2}]", "ONE_OF_OVERLAPS")]
    [InlineData("'oneOf':[{'const':0},{'const':1},{'const':2}]", "'oneOf':[{'const':1},{'const':2}]", null)]
    [InlineData("'oneOf':[{'minLength':1},{'maxLength':1}]", "'minLength':1", "ONE_OF_OVERLAPS")]
    [InlineData("'oneOf':[{'minLength':2},{'maxLength':1}]", "'minLength':2", null)]
    [InlineData("'oneOf':[{'type':'null'},{'type':['null','array']}]", "'type':'null'", "ONE_OF_OVERLAPS")]
    [InlineData("'oneOf':[{'required':['a']},{'required':['b']}]", "'oneOf':[{'required':['a']}]", null)]
    [InlineData("'format':'date'", "'format':'time'", "FORMAT_CHANGED")]
    [InlineData("'title':'io.debezium.time.Date','minimum':0", "'title':'io.debezium.time.Time','minimum':0", "unit")]
    [InlineData(Tree + ",'description':'new'}", Tree + "}", null)]
    [InlineData(Tree + "},'maxItems':1", Tree + "}", "MAX_ITEMS_ADDED")]
    [InlineData(Unevaluated, Unevaluated + ",'if':{'prefixItems':[true]}", "beside unevaluatedItems")]
    [InlineData("'items':false", Unevaluated + ",'if':{'prefixItems':[true]}", "beside unevaluatedItems")]
    [InlineData("'dependencies':{'a':['b','c']}", "'dependencies':{'a':['b']}", "'c'")]
    [InlineData($"{Modern},'prefixItems':[{{}},{{'type':'null'}}]", "'items':[{}],'additionalItems':false", null)]
    [InlineData("'items':[{},{'type':'null'}]", "'items':[{}]", "#/items/1")]
    [InlineData("'if':{'const':1},'then':false", "'if':{'const':2},'then':false", "cannot be decided")]
    [InlineData("'if':{'const':1},'then':false", "'if':{'const':1},'then':false", null)]
    [InlineData("'$ref':'#/x/a~1b','x':{'a/b':{}},'type':'null'", "'type':'string'", null)]
    [InlineData(Modern + ",'$ref':'#a','$defs':{'x':{'$anchor':'a'}},'type':'null'", "'type':'string'", "TYPE_CHANGED")]
    public void Schemas_are_compared(string reader, string writer, string? problem) =>
        AssertProblem(problem, Json($"{{{reader}}}"), Json($"{{{writer}}}"));

    [Theory]
    [InlineData("part.json")]
    [InlineData("./part.json")]
    [InlineData("urn:shop:part")]
    public void A_reference_is_found_by_its_name_or_its_id(string uri)
    {
        AssertProblem("TYPE_NARROWED at part.json#/$defs/a", Using("integer"), Using("number"));

        Schema Using(string type) => Json(
            $"{{'$ref':'{uri}#/$defs/a'}}",
            new SchemaReference("part.json", Json("{'$id':'urn:shop:part','$defs':{'a':{'type':'" + type + "'}}}")));
    }

    // The list looks compatible while the node is in progress, and the node's failure is hidden by an alternative.
    [Fact]
    public void A_success_that_rests_on_a_wrong_assumption_is_forgotten()
    {
        AssertProblem("TYPE_CHANGED", Graph("{'anyOf':[{'$ref':'#/node'},{}]}", "null"), Graph(null, "string"));

        static Schema Graph(string? first, string type) => Json($$$"""
            {'items':[{{{first ?? "{'$ref':'#/node'}"}}},{'$ref':'#/list'}],
             'node':{'items':[{'$ref':'#/list'},{'type':'{{{type}}}'}]}, 'list':{'items':{'$ref':'#/node'}} }
            """);
    }
}
