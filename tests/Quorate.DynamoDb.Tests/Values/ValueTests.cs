using System.Text.Json;
using Quorate.Core;
using Quorate.DynamoDb.Door;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;
using Xunit;
using static Quorate.DynamoDb.Tests.Values.Samples;

namespace Quorate.DynamoDb.Tests.Values;

public sealed class ValueTests
{
    private readonly RandomValues _draw = new(2);

    [Theory]
    [InlineData("{'S':'\\u00e9'}", 2, "0102C3A9")]
    [InlineData("{'N':'12300'}", 3, "020503860D1F00")]
    [InlineData("{'L':[{'NULL':true},{'BOOL':true}]}", 7, "06050500040101")]
    [InlineData("{'M':{'a':{'B':'AA=='}}}", 6, "07050161030100")]
    [InlineData("{'SS':['b','']}", 1, "08050100010162")]
    public void Sizes_and_stored_bytes_do_not_change(string json, int size, string bytes)
    {
        AttributeValue value = ValueJson.ReadValue(Json(json));
        Assert.Equal((size, bytes), (value.Size, Convert.ToHexString(Fields.Encode(value.Write))));
    }

    [Theory]
    [InlineData("{'X':'a','S':null}", "is empty")]
    [InlineData("{'S':'a','N':'1'}", "more than one")]
    [InlineData("{'NULL':false}", "value of true")]
    [InlineData("{'SS':[]}", "An string set  may not be empty")]
    [InlineData("{'NS':['1','1.0']}", "Input collection [1, 1.0] contains duplicates.")]
    public void An_invalid_value_is_refused(string json, string words) =>
        AssertInvalid(words, () => ValueJson.ReadValue(Json(json)));

    [Fact]
    public void A_wrong_JSON_type_is_a_serialization_error() => Assert.All(
        ["1", "{'N':1}", "{'B':'!'}", "{'BOOL':'true'}", "{'L':{}}", "{'M':[]}", "{'SS':[null]}"],
        static json => Assert.Equal(
            "SerializationException", Assert.Throws<DynamoDbException>(() => ValueJson.ReadValue(Json(json))).Code));

    [Fact]
    public void The_door_the_codec_and_updates_agree_on_the_deepest_value()
    {
        AttributeValue deepest = AttributeValue.Null;
        for (int level = 1; level < TableLimits.MaxDepth; level++) { deepest = AttributeValue.List(deepest); }
        Item fits = Stored.With("d", deepest), tooDeep = Stored.With("d", AttributeValue.List(deepest));

        Assert.Equal(fits, Item.Decode(ThroughJson(fits).Encoded));
        Assert.Null(Item.Decode(tooDeep.Encoded));
        AssertInvalid("Nesting", () => ThroughJson(tooDeep));
        AssertInvalid("Nesting", () => Parse("Update", "SET m.k = d").Update!.Apply(fits));
    }

    [Fact]
    public void Items_survive_JSON_and_bytes_and_answer_as_a_dictionary()
    {
        for (int i = 0; i < 300; i++)
        {
            (string Name, AttributeValue Value)[] pairs = _draw.Many(0, 90, () => (_draw.Text(1), _draw.Any(3)));
            var item = Item.Of(pairs);
            Item decoded = Item.Decode(ThroughJson(item).Encoded)!;
            Assert.Equal((item, item.Size, item.Count), (decoded, decoded.Size, decoded.Count));
            foreach (string name in _draw.Many(9, 9, () => _draw.Text(1)))
            {
                Assert.Equal(pairs.LastOrDefault(pair => pair.Name == name).Value, decoded[name]);
            }
        }
    }

    // Equality compares bytes, so the decoder must accept no second encoding of a value.
    [Fact]
    public void Damaged_bytes_are_refused_or_canonical()
    {
        Assert.Null(Item.Decode(Convert.FromHexString("0161058000")));
        int accepted = 0;
        for (int i = 0; i < 20_000; i++)
        {
            if (Item.Decode(_draw.Damage(Item.Of(("a", _draw.Any(3))).Encoded.Span)) is not { } item) { continue; }
            Assert.Equal(item, Rebuild(AttributeValue.Map(item)).AsMap());
            accepted++;
        }

        Assert.InRange(accepted, 1000, 10_000);
    }

    [Theory]
    [InlineData(AttributeType.S)]
    [InlineData(AttributeType.N)]
    [InlineData(AttributeType.B)]
    public void Keys_sort_as_their_values_and_ranges_hold_exactly_the_matching_rows(AttributeType type)
    {
        for (int i = 0; i < 5000; i++)
        {
            (AttributeValue a, AttributeValue b) = (_draw.Value(type), _draw.Value(type));
            byte[] key = KeyEncoding.Encode(a);
            int order = type == AttributeType.N
                ? a.AsNumber().CompareTo(b.AsNumber())
                : a.Bytes.Span.SequenceCompareTo(b.Bytes.Span);
            Assert.Equal(Math.Sign(order), Math.Sign(key.SequenceCompareTo(KeyEncoding.Encode(b))));

            SortOperator test = _draw.Pick(Enum.GetValues<SortOperator>());
            if (test == SortOperator.BeginsWith && type == AttributeType.N) { continue; }
            var condition = new SortCondition(test, b, test == SortOperator.Between ? _draw.Value(type) : null);
            (byte[] start, byte[] end) = Fields.Whole(Fields.Encode(condition.Write), SortCondition.Read).Range([7]);
            byte[] row = [7, .. key, .. _draw.Value(AttributeType.B).Bytes.Span];
            Assert.Equal(condition.Holds(a), row.SequenceCompareTo(start) >= 0 && row.SequenceCompareTo(end) < 0);
        }
    }

    private static AttributeValue Rebuild(AttributeValue value) => value.Type switch
    {
        AttributeType.S => AttributeValue.String(value.AsString()),
        AttributeType.N => AttributeValue.From(Number.Parse($"{value.AsNumber()}")),
        AttributeType.B => value,
        AttributeType.BOOL => AttributeValue.From(value.AsBool()),
        AttributeType.NULL => AttributeValue.Null,
        AttributeType.L => AttributeValue.List(value.Elements.Select(Rebuild)),
        AttributeType.M =>
            AttributeValue.Map(Item.Of(value.AsMap().Attributes.Select(one => (one.Name, Rebuild(one.Value))))),
        _ => AttributeValue.Set(value.Type, value.Elements.Select(Rebuild)),
    };

    private static Item ThroughJson(Item item)
    {
        var bytes = new ByteWriter();
        using (var json = new Utf8JsonWriter(bytes)) { ValueJson.WriteItem(json, item); }
        return ValueJson.ReadItem(JsonElement.Parse(bytes.Written, new JsonDocumentOptions { MaxDepth = 256 }));
    }
}
