using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;
using Xunit;
using static Quorate.DynamoDb.Tests.Values.Samples;

namespace Quorate.DynamoDb.Tests.Values;

/// <summary>Each expression takes the way of a request: parser, encoding, decoding and evaluation.</summary>
public sealed class ExpressionTests
{
    [Theory]
    [InlineData("n = :2", "n = :1")]
    [InlineData("n < :10 and n <= :2 and n >= :2 and n > m.k", "n < :2 or n > :2")]
    [InlineData("x <> :1 AND n <> :a", "x = y OR x < :1 OR n < :a OR n >= :a")]
    [InlineData("n BETWEEN :2 AND :10 AND ss = :ba", "m.k BETWEEN :2 AND :10")]
    [InlineData("l[1] IN (:a, :b)", "l[3] IN (:a, x)")]
    [InlineData("n = :2 OR n = :1 AND n = :10", "(n = :2 OR n = :1) AND n = :10")]
    [InlineData("NOT n = :2 OR n = :2", "NOT (n = :2 OR n = :2)")]
    [InlineData("begins_with(s, :a)", "begins_with(s, :b) OR begins_with(s, :bin)")]
    [InlineData("contains(s, :b) AND contains(ss, :b) AND contains(l, :b)", "contains(ss, :bin) OR contains(m, :1)")]
    [InlineData("size(ss) = :2 AND size(m) = :1 AND size(s) = size(l)", "size(n) < :10")]
    [InlineData("attribute_type(ss, :SS)", "attribute_type(s, :SS)")]
    [InlineData("attribute_exists(m.k) AND attribute_not_exists(l.k)", "attribute_exists(ss[0])")]
    public void Conditions_follow_the_rules_of_DynamoDB(string holds, string fails) =>
        Assert.Equal((true, false), (Holds(holds), Holds(fails)));

    [Theory]
    [InlineData("SET n = s, s = n", "{n={S:abc}, s={N:2}}")]
    [InlineData("set x = if_not_exists(x, :10) - if_not_exists(n, :1)", "{x={N:8}}")]
    [InlineData("SET l = list_append(:l, l)", "{l={L:[{N:1}, {S:a}, {S:b}, {S:c}]}}")]
    [InlineData("REMOVE l[0], l[1], l[3] SET l[9] = :10, l[2] = :1, l[4] = :2", "{l={L:[{N:1}, {N:2}, {N:10}]}}")]
    [InlineData("SET m.j = m.k REMOVE m.k, n", "{m={M:{j={N:1}}}}")]
    [InlineData("ADD n :1, x :1, ss :bc", "{n={N:3}, ss={SS:[{S:a}, {S:b}, {S:c}]}, x={N:1}}")]
    [InlineData("DELETE ss :bc, x :bc", "{ss={SS:[{S:a}]}}")]
    [InlineData("DELETE ss :ba", "{}")]
    public void An_update_reads_the_old_item_and_changes_only_its_paths(string text, string changed)
    {
        Update update = Logged(Parse("Update", text).Update!);
        string[] roots = [.. update.Paths.Select(static path => path.Root)];
        Item updated = update.Apply(Stored);
        Assert.Equal(changed, $"{updated.Only(roots)}");
        Assert.Equal(Rest(Stored), Rest(updated));

        Item Rest(Item item) => roots.Aggregate(item, static (rest, name) => rest.Without(name));
    }

    [Theory]
    [InlineData("does not exist", "SET x = :1, y = x", "SET x = x + :1")]
    [InlineData("incorrect data type", "SET n = s + s", "ADD s :1", "DELETE l :ba", "SET l = list_append(l, ss)")]
    [InlineData("invalid for update", "SET x.y = :1", "REMOVE l.k", "SET m[0] = :1", "SET l[5].k = :1")]
    [InlineData("overflow", "ADD n :huge")]
    [InlineData("Item size to update", "SET x = big", "SET x = big, y = big REMOVE big")]
    public void An_update_that_does_not_fit_its_item_is_refused(string words, params string[] texts)
    {
        Item item = Stored.With("big", AttributeValue.Binary(new byte[300_000]));
        Assert.All(
            texts.Select(static text => Parse("Update", text).Update!),
            update => AssertInvalid(words, () => update.Apply(item)));
    }

    [Fact]
    public void A_projection_closes_the_gaps_of_lists_and_omits_what_is_missing()
    {
        byte[] bytes = Fields.Encode(Parse("Projection", "l[2], l[7], l[0], m.x, s.x, n").Projection!.Write);
        Assert.Equal("{l={L:[{S:a}, {S:c}]}, n={N:2}}", $"{Fields.Whole(bytes, Projection.Read).Apply(Stored)}");
    }

    [Theory]
    [InlineData("Update", "INVALID SYNTAX HERE", "Syntax error; token: \"INVALID\", near: \"INVALID SYNTAX\"")]
    [InlineData("Update", "SET status =", "Syntax error; token: \"<EOF>\", near: \"=\"")]
    [InlineData("Update", "SET Status = :1", "reserved keyword: Status")]
    [InlineData("Update", "SET a = :v", "not defined; attribute value: :v")]
    [InlineData("Update", "REMOVE a REMOVE b", "\"REMOVE\" section can only be used once")]
    [InlineData("Update", "REMOVE m, m.a[1]", "path one: [m], path two: [m, a, [1]]")]
    [InlineData("Update", "ADD a :l", "operator: ADD, operand type: LIST")]
    [InlineData("Update", "SET a = size(b)", "not allowed in an update")]
    [InlineData("Projection", "!!!", "Invalid ProjectionExpression: Syntax error; token: \"!\", near: \"!!\"")]
    [InlineData("Projection", "", "can not be empty")]
    [InlineData("Projection", "a.x, a.b.c, a.b[0]", "paths conflict")]
    [InlineData("Projection", "a[2147483648]", "List index")]
    [InlineData("Condition", "#a = :1", "not defined; attribute name: #a")]
    [InlineData("Condition", "((a = :1))", "redundant parentheses")]
    [InlineData("Condition", "size(a)", "used this way")]
    [InlineData("Condition", "Contains(a, :1)", "Invalid function name")]
    [InlineData("Condition", "a BETWEEN :10 AND :2", "upper bound to be greater")]
    [InlineData("KeyCondition", "a = :1 OR b = :1", "Invalid operator used in KeyConditionExpression: OR")]
    [InlineData("KeyCondition", "a > :1 AND a < :2", "one condition per key")]
    public void The_parser_refuses_in_the_words_of_DynamoDB(string kind, string text, string words) =>
        AssertInvalid(words, () => Parse(kind, text));

    [Theory]
    [InlineData("'ConditionExpression':'a=b','Expected':{}", "{Expected} Expression parameters: {ConditionExpression}")]
    [InlineData("'ConditionExpression':'a=b','ExpressionAttributeNames':{'#a':'a'}", "expressions: keys: {#a}")]
    [InlineData("'ExpressionAttributeValues':{}", "using expressions: ConditionExpression is null")]
    [InlineData("'Expected':{'a':{'Exists':true}}", "Value must be provided")]
    [InlineData("'Expected':{'a':{'ComparisonOperator':'EQ'}}", "Invalid number of argument(s)")]
    public void Parameters_must_fit_together(string members, string words) =>
        AssertInvalid(words, () => Request("Condition", members));

    [Fact]
    public void Legacy_parameters_become_the_same_trees()
    {
        var legacy = Request("Condition,Update", """
            'Expected':{'a':{'Exists':false},'b':{'ComparisonOperator':'LT','AttributeValueList':[{'N':'1'}]}},
            'ConditionalOperator':'OR',
            'AttributeUpdates':{'l':{'Action':'ADD','Value':{'L':[{'N':'1'}]}},'n':{'Action':'DELETE'}}
            """);
        Assert.Equal(
            Fields.Encode(Parse("Condition", "attribute_not_exists(a) OR b < :1").Condition!.Write),
            Fields.Encode(legacy.Condition!.Write));
        Update update = Logged(legacy.Update!);
        Assert.Equal(Parse("Update", "SET l[3] = :1 REMOVE n").Update!.Apply(Stored), update.Apply(Stored));
        AssertInvalid("Type mismatch", () => update.Apply(Item.Of(("l", AttributeValue.Null))));
    }

    [Fact]
    public void A_key_condition_is_matched_with_the_schema()
    {
        var sort = new SortCondition(SortOperator.Greater, AttributeValue.From(Number.From(1)));
        Assert.Equal(new(AttributeValue.String("a"), sort), Bind("(:1 < c) AND p = :a"));
        AssertInvalid("missed key schema element: p", () => Bind("c = :1"));
        AssertInvalid("missed key schema element: c", () => Bind("p = :a AND x = :1"));
        AssertInvalid("not supported", () => Bind("p < :a"));
        AssertInvalid("does not match schema type", () => Bind("p = :1"));

        static KeyCondition Bind(string text) =>
            Parse("KeyCondition", text).BindKey(new(new("p", AttributeType.S), new("c", AttributeType.N)));
    }

    [Fact]
    public void The_logged_bytes_do_not_change()
    {
        Condition condition = Parse("Condition", "NOT size(a[2]) = :a").Condition!;
        Assert.Equal("01400102030202010161000201010161", Convert.ToHexString(Fields.Encode(condition.Write)));
        Update update = Parse("Update", "SET a = a + b").Update!;
        Assert.Equal("01010101010161060201010161020101016200", Convert.ToHexString(Fields.Encode(update.Write)));
    }

    [Fact]
    public void Depth_and_size_are_bounded()
    {
        Assert.True(Holds(Repeat("NOT (", 299) + "n = :1" + Repeat(")", 299)));
        AssertInvalid("operator count: 301", () => Holds(Repeat("NOT ", 300) + "n = :1"));
        AssertInvalid("operator count: 301", () => Holds(Repeat("f(", 2000)));
        AssertInvalid("parentheses", () => Holds(Repeat("(", 4096)));
        AssertInvalid("expression size: 4097", () => Holds(Repeat("(", 4097)));
        AssertInvalid("nesting levels: 33", () => Holds($"a{Repeat(".a", 32)} = :1"));
        AssertInvalid("maximum size", () => Request("Condition",
            $"'ConditionExpression':'a IN (:v{Repeat(",:v", 99)})'," +
            $"'ExpressionAttributeValues':{{':v':{{'S':'{Repeat("x", 30_000)}'}}}}"));
        Assert.False(Fields.TryWhole([1, .. Enumerable.Repeat<byte>(0x40, 1_000_000)], Condition.Read, out _));

        static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));
    }

    private static Update Logged(Update update) => Fields.Whole(Fields.Encode(update.Write), Update.Read);

    private static bool Holds(string text) =>
        Fields.Whole(Fields.Encode(Parse("Condition", text).Condition!.Write), Condition.Read).Holds(Stored);
}
