using System.Text.Json;
using System.Text.RegularExpressions;
using Quorate.Kafka.Schemas;
using Xunit;
using static Quorate.Kafka.Tests.Schemas.Samples;

namespace Quorate.Kafka.Tests.Schemas;

/// <summary>A damaged schema is refused with a SchemaException, or it has all the properties of a valid one.</summary>
public sealed partial class SchemaFuzzTests
{
    private const int Seeds = 2000;

    private const string JsonOrder = """
        {'$schema':'https://json-schema.org/draft/2020-12/schema','$id':'urn:order','type':['object','null'],
         'properties':{'a':{'$ref':'#/$defs/a','default':1},'b':{'oneOf':[{'$ref':'#'},{'enum':[1.5,'x',{}]}]},
           'c':{'prefixItems':[true,{'$ref':'#top'}],'items':false,'contains':{'not':{'const':0}},'maxItems':2}},
         'required':['a'],'dependentRequired':{'a':['b']},'unevaluatedProperties':false,
         'if':{'minProperties':1},'then':{'allOf':[{'propertyNames':{'pattern':'a'}}]},
         '$defs':{'a':{'$anchor':'top','type':'integer','multipleOf':2,'exclusiveMinimum':1e400}}}
        """;

    [Theory]
    [InlineData(SchemaType.Avro, null)]
    [InlineData(SchemaType.Json, null)]
    [InlineData(SchemaType.Protobuf, "order")]
    [InlineData(SchemaType.Protobuf, "legacy")]
    [Trait("Category", "Slow")]
    public void Text_with_changed_tokens(SchemaType type, string? file)
    {
        string text = file is null ? Quoted(type == SchemaType.Avro ? AvroOrder : JsonOrder) : ProtoText(file);
        string[] tokens = [.. Token().Matches(text).Select(static match => match.Value)];
        Run(Schema.Parse(type, text, []), random =>
        {
            string[] changed = [.. tokens];
            do
            {
                int at = random.Next(tokens.Length);
                changed[at] = random.Next(6) switch
                {
                    0 => "",
                    1 => tokens[at].Insert(random.Next(tokens[at].Length), $"{(char)random.Next(256)}"),
                    _ => tokens[random.Next(tokens.Length)],
                };
            }
            while (random.Next(3) == 0);
            return string.Concat(changed);
        });
    }

    [Theory]
    [InlineData("order")]
    [InlineData("legacy")]
    [Trait("Category", "Slow")]
    public void Descriptors_with_changed_bytes(string file)
    {
        Schema original = Proto(ProtoText(file));
        Run(original, random =>
        {
            byte[] bytes = Convert.FromBase64String(original.Serialized);
            do { bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8)); } while (random.Next(2) == 0);
            return Convert.ToBase64String(bytes);
        });
    }

    private static void Run(Schema original, Func<Random, string> damage)
    {
        int accepted = 0;
        for (int seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            string text = damage(random);
            Exception? error = Record.Exception(() =>
            {
                if (UnlessRefused(() => Schema.Parse(original.Type, text, [])) is not { } schema) { return; }
                Assert.Equal(schema.Canonical, Schema.Parse(schema.Type, schema.Canonical, []).Canonical);
                _ = schema.Outline(new());
                _ = schema.Format("serialized", new());
                _ = schema.ProblemsReading(original).Concat(original.ProblemsReading(schema));
                _ = UnlessRefused(() => schema.Decode(new byte[] { 0, 8, 1, 0x12, 0 }));
                if (UnlessRefused(() => schema.Validate()) is null) { return; }
                accepted++;
                Check(schema, original, random);
            });
            Assert.True(error is null, $"Seed {seed}: {error}\n{text}");
        }

        Assert.InRange(accepted, Seeds / 50, Seeds / 2);
    }

    private static void Check(Schema schema, Schema original, Random random)
    {
        Schema stored = Schema.Parse(schema.Type, schema.Canonical, []);
        Schema sorted = Schema.Parse(schema.Type, schema.Normalized, []);
        Assert.Equal(schema.Canonical, stored.Canonical);
        Assert.Equal(schema.Canonical, Schema.Parse(schema.Type, schema.Serialized, []).Canonical);
        Assert.Equal(schema.Normalized, stored.Normalized);
        Assert.Equal(schema.Normalized, sorted.Normalized);
        Assert.Empty(sorted.ProblemsReading(stored));
        Schema sent = Schema.Parse(schema.Type, schema.Serialized, []);
        Schema kept = Schema.Parse(schema.Type, sent.TextToStore(random.Next(2) == 0, false, new()), []);
        Assert.True(sent.Matches(kept, mayAddHints: false, new()) && sent.HasIndexesOf(kept, senderNormalizes: false));
        Assert.Equal(schema.ProblemsReading(original).Count == 0, sorted.ProblemsReading(original).Count == 0);
        Assert.Equal(original.ProblemsReading(schema).Count == 0, original.ProblemsReading(sorted).Count == 0);
        for (int length = 0; length < 10; length++)
        {
            byte[] data = random.GetItems<byte>([0, 0, 0, 0, 1, 2, 2, 8, 0x0A, 0x33, 0x34, 0x7A, 0x8A, 0xFF], length);
            string? json = UnlessRefused(() => schema.Decode(data));
            Assert.Equal(json, UnlessRefused(() => stored.Decode(data)));
            _ = JsonElement.Parse(json ?? "0");
        }
    }

    private static T? UnlessRefused<T>(Func<T> action)
        where T : class
    {
        try { return action(); }
        catch (SchemaException) { return null; }
    }

    [GeneratedRegex("""("(\\.|[^"])*"|\w+|\S)\s*""")]
    private static partial Regex Token();
}
