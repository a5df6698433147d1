using Quorate.DynamoDb.Door.Expressions;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;
using Xunit;

namespace Quorate.DynamoDb.Tests.Values;

public sealed class ExpressionFuzzTests
{
    private const int Rounds = 600;

    private readonly RandomValues _draw = new(3);

    // Property: the machine decodes whatever the parser accepts, and neither text nor bytes cause another exception
    // than a validation error. Conditions and projections do not even cause that.
    [Theory]
    [InlineData("Condition", "NOT ( size ( l ) BETWEEN :1 AND :2 OR contains ( ss , :a ) ) AND m . k IN ( n , :l )")]
    [InlineData("Condition", "attribute_type ( l [ 1 ] , :SS ) OR begins_with ( s , :a ) OR n < :1")]
    [InlineData("Update", "SET l [ 1 ] = list_append ( l , :l ) , m . k = if_not_exists ( n , :1 ) + :2")]
    [InlineData("Update", "REMOVE l [ 0 ] , s ADD n :1 , x :ba DELETE ss :bc")]
    [InlineData("Projection", "l [ 0 ] , l [ 2 ] . k , m . k , n")]
    public void Damaged_expressions_are_refused_or_evaluated(string kind, string text)
    {
        string[] words = text.Split(' ');
        int parsed = 0;
        for (int i = 0; i < Rounds; i++)
        {
            int at = _draw.Random.Below(words.Length);
            string[] noise = _draw.Many(0, 2, () => _draw.Pick([.. words, "#", ":", "\U0001F600"]));
            string damaged = string.Join(' ', [.. words[..at], .. noise, .. words.Skip(at + _draw.Random.Below(3))]);
            if (OrNull(() => Samples.Parse(kind, damaged)) is not RequestExpressions trees) { continue; }
            byte[] bytes = Fields.Encode(to =>
            {
                trees.Condition?.Write(to);
                trees.Update?.Write(to);
                trees.Projection?.Write(to);
            });
            Assert.True(Evaluate(bytes), damaged);
            for (int j = 0; j < 20; j++) { Evaluate(_draw.Damage(bytes)); }
            parsed++;
        }

        Assert.InRange(parsed, Rounds / 10, Rounds / 2);
    }

    [Fact]
    public void The_search_for_a_long_substring_agrees_with_the_library()
    {
        int found = 0;
        for (int i = 0; i < 1000; i++)
        {
            (string text, string part) = (Draw(60, 400), Draw(65, 70));
            bool holds = Condition.On("s", TestOperator.Contains, AttributeValue.String(part))
                .Holds(Item.Of(("s", AttributeValue.String(text))));
            Assert.Equal(text.Contains(part, StringComparison.Ordinal), holds);
            found += holds ? 1 : 0;
        }

        Assert.InRange(found, 100, 900);

        string Draw(int min, int max) => new(_draw.Many(min, max, () => _draw.Random.Chance(1, 40) ? 'b' : 'a'));
    }

    private static object? OrNull(Func<object> action)
    {
        try
        {
            return action();
        }
        catch (ValidationException)
        {
            return null;
        }
    }

    private bool Evaluate(byte[] bytes)
    {
        Item item = Samples.Stored.With(_draw.Pick("n", "s", "ss", "l", "m", "x"), _draw.Any(2));
        if (Fields.TryWhole(bytes, Condition.Read, out Condition condition)) { condition.Holds(item); }
        else if (Fields.TryWhole(bytes, Update.Read, out Update update)) { OrNull(() => update.Apply(item)); }
        else if (Fields.TryWhole(bytes, Projection.Read, out Projection projection)) { projection.Apply(item); }
        else { return false; }
        return true;
    }
}
