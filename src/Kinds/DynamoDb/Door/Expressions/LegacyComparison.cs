using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;
using static Quorate.DynamoDb.Machine.ValidationException;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>Translates one entry of Expected, KeyConditions, QueryFilter or ScanFilter.</summary>
internal static class LegacyComparison
{
    private const string OperatorMember = "ComparisonOperator";
    private const string ListMember = "AttributeValueList";

    private static readonly OrderedDictionary<string, TestOperator> Operators = new()
    {
        ["IN"] = TestOperator.In,
        ["NULL"] = TestOperator.NotExists,
        ["BETWEEN"] = TestOperator.Between,
        ["LT"] = TestOperator.Less,
        ["NOT_CONTAINS"] = TestOperator.Contains,
        ["EQ"] = TestOperator.Equal,
        ["GT"] = TestOperator.Greater,
        ["NOT_NULL"] = TestOperator.Exists,
        ["NE"] = TestOperator.NotEqual,
        ["LE"] = TestOperator.LessOrEqual,
        ["BEGINS_WITH"] = TestOperator.BeginsWith,
        ["GE"] = TestOperator.GreaterOrEqual,
        ["CONTAINS"] = TestOperator.Contains,
    };

    /// <summary>Reads an entry of Expected, which may have Exists and Value instead of a comparison.</summary>
    public static Condition ReadExpected(string name, Parameters entry)
    {
        bool? exists = entry.Bool("Exists");
        AttributeValue? value = LegacyParameters.ValueOf(entry);
        if (entry.Has(ListMember) && value is not null)
        {
            throw Invalid($"Value and {ListMember} cannot be used together");
        }

        if (entry.Has(OperatorMember))
        {
            if (exists is not null) { throw Invalid($"Exists and {OperatorMember} cannot be used together"); }
            return value is null ? Read(name, entry) : Compare(name, entry, [value]);
        }

        return (exists, value) switch
        {
            _ when entry.Has(ListMember) => throw Invalid($"{ListMember} can only be used with a {OperatorMember}"),
            (false, null) => Condition.NotExists(name),
            (false, _) => throw Invalid("Value cannot be used when Exists is false"),
            (_, null) => throw Invalid($"Value must be provided when Exists is {(exists is null ? "null" : "true")}"),
            _ => Condition.Equal(name, value),
        };

        ValidationException Invalid(string problem) => InvalidParameter($"{problem} for Attribute: {name}");
    }

    /// <summary>Reads an operator and its list of values.</summary>
    public static Condition Read(string name, Parameters entry)
    {
        Parameters[] values = entry.Objects(ListMember, 0, ExpressionFormat.MaxNodes);
        return Compare(name, entry, [.. values.Select(static value => ValueJson.ReadValue(value.Json))]);
    }

    private static Condition Compare(string name, Parameters entry, AttributeValue[] values)
    {
        string word = entry.Require(OperatorMember).Choice(OperatorMember, [.. Operators.Keys])!;
        entry.Check();
        TestOperator test = Operators[word];
        var condition = Condition.On(name, test, values);
        if (condition is Condition.Test { HasRightArity: false })
        {
            throw InvalidParameter($"Invalid number of argument(s) for the {word} {OperatorMember}");
        }

        if (values.Any(value => value.Type != values[0].Type))
        {
            throw InvalidParameter($"AttributeValues inside {ListMember} must be of same type");
        }

        if (values is [var first, ..] && !Accepts(test, first))
        {
            throw InvalidParameter($"{OperatorMember} {word} is not valid for {first.Type} AttributeValue type");
        }

        if (test == TestOperator.Between && values[0].CompareTo(values[1]) > 0)
        {
            throw new ValidationException(
                "The BETWEEN condition was provided a range where the lower bound is greater than the upper bound");
        }

        // Unlike NOT contains(a, b), this operator is false for a missing attribute.
        return word == "NOT_CONTAINS"
            ? new Condition.And([Condition.Exists(name), new Condition.Not(condition)])
            : condition;
    }

    private static bool Accepts(TestOperator test, AttributeValue value) => test switch
    {
        TestOperator.Equal or TestOperator.NotEqual => true,
        TestOperator.BeginsWith => value.Type is AttributeType.S or AttributeType.B,
        TestOperator.Contains => value.IsKeyType || value.Type is AttributeType.BOOL or AttributeType.NULL,
        _ => value.IsKeyType,
    };
}
