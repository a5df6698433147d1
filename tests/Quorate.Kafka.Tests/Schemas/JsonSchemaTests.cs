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
    [InlineData("'oneOf':[{'minLength':2},{'maxLength':1}]", "'minLength':2", "ONE_OF_OVERLAPS")]
    [InlineData("'oneOf':[{'minLength':2},{'maxLength':1}]", "'type':'string','minLength':2", null)]
    [InlineData("'oneOf':[{'const':1},{'const':2}]", "'enum':[1,2]", null)]
    [InlineData("'type':'object'," + HasA, HasA, "TYPE_NARROWED")]
    [InlineData("'type':'integer','connect.type':'int32'", "'type':'integer','connect.type':'int64'", "TYPE_NARROWED")]
    [InlineData("'type':'integer','connect.type':'int64'", "'type':'integer','connect.type':'int32'", null)]
    [InlineData("'oneOf':[{'type':'null'},{'type':['null','array']}]", "'type':'null'", "ONE_OF_OVERLAPS")]
    [InlineData("'oneOf':[{'required':['a']},{'required':['b']}]", "'oneOf':[{'required':['a']}]", "OVERLAPS")]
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

    // Each word is a closed object with one property for each letter. A capital letter makes the property required.
    [Theory]
    [InlineData("a b", "a", "ONE_OF_OVERLAPS")]
    [InlineData("a B", "a", null)]
    [InlineData("C A B", "A B", null)]
    [InlineData("ac b", "a b", null)]
    [InlineData("ab b", "a b", "ONE_OF_OVERLAPS")]
    [InlineData("a b", "A b", "ONE_OF_OVERLAPS")]
    [InlineData("Ab aB", "Ab", "ONE_OF_OVERLAPS")]
    public void Closed_alternatives_overlap_if_an_object_matches_two(string reader, string writer, string? problem)
    {
        AssertProblem(problem, OneOf(reader), OneOf(writer));

        static Schema OneOf(string words) => Json($"{{'oneOf':[{string.Join(',', words.Split(' ').Select(Object))}]}}");

        static string Object(string word) => $"{{'type':'object',{Closed},"
            + $"'properties':{{{string.Join(',', word.Select(static one => Name(one) + ":{}"))}}},"
            + $"'required':[{string.Join(',', word.Where(char.IsUpper).Select(Name))}]}}";

        static string Name(char letter) => $"'{char.ToLowerInvariant(letter)}'";
    }

    [Theory]
    [InlineData("'type':'object','required':['k']", null)]
    [InlineData("'type':'object'", "ONE_OF_OVERLAPS")]
    [InlineData("'required':['k']", "ONE_OF_OVERLAPS")]
    public void A_discriminator_separates_alternatives_if_every_value_has_it(string shared, string? problem)
    {
        AssertProblem(problem, Events(0, 300), Events(1, 299));

        Schema Events(int first, int count) => Json($"{{{shared},'oneOf':["
            + string.Join(',', Enumerable.Range(first, count).Select(Event)) + "]}");

        static string Event(int number) => "{'properties':{'k':{'const':" + number + "}}}";
    }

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
