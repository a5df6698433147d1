using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>The tests of a Query's key condition, before the table's schema is known.</summary>
internal sealed class KeyTests
{
    private readonly Dictionary<string, SortCondition> _tests = [];

    /// <exception cref="ValidationException">The condition cannot be a key condition of any table.</exception>
    public KeyTests(Condition condition)
    {
        Collect(condition);
        if (_tests.Count == 0) { throw WrongLength(); }
    }

    /// <summary>Matches the tests with the first attributes of a key. Only a last sort test may be a range.</summary>
    public KeyCondition Bind(KeySchema key)
    {
        if (_tests.Count > 2 && !key.IsComposite) { throw WrongLength(); }
        List<SortCondition> tests = [.. key.Partitions.Select(TestOf)];
        int sorts = _tests.Count - tests.Count;
        if (tests.Any(IsRange) || sorts > key.Sorts.Length) { throw Unsupported(); }
        tests.AddRange(key.Sorts.Take(sorts).Select(TestOf));
        SortCondition? last = sorts > 0 ? tests[^1] : null;
        if (last is not null) { tests.RemoveAt(tests.Count - 1); }
        if (tests.Any(IsRange)) { throw Unsupported(); }
        var condition = new KeyCondition(tests[0].Value, last);
        return tests.Count == 1 ? condition : condition with { Further = [.. tests[1..].Select(test => test.Value)] };

        static bool IsRange(SortCondition test) => test.Operator != SortOperator.Equal;
    }

    private static ValidationException WrongLength() => new("Conditions can be of length 1 or 2 only");

    private static ValidationException Unsupported() => new("Query key condition not supported");

    private static ValidationException InvalidOperator(string name) =>
        new($"Invalid operator used in KeyConditionExpression: {name}");

    private static ValidationException InvalidCondition(string problem) =>
        new($"Invalid condition in KeyConditionExpression: {problem}");

    private static SortOperator Mirror(SortOperator test) => test switch
    {
        SortOperator.Equal => test,
        SortOperator.Less => SortOperator.Greater,
        SortOperator.LessOrEqual => SortOperator.GreaterOrEqual,
        SortOperator.Greater => SortOperator.Less,
        SortOperator.GreaterOrEqual => SortOperator.LessOrEqual,
        _ => throw InvalidCondition(
            $"{OperatorNames.Of((TestOperator)test)} operator must have the key attribute as its first operand"),
    };

    private SortCondition TestOf(KeyElement element)
    {
        (string name, AttributeType type) = element;
        SortCondition test = _tests.GetValueOrDefault(name)
            ?? throw new ValidationException($"Query condition missed key schema element: {name}");
        if (test.Value.Type != type)
        {
            throw ValidationException.InvalidParameter("Condition parameter type does not match schema type");
        }

        if (!test.Value.IsEmpty) { return test; }
        throw new ValidationException(
            "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain " +
            $"an empty {(type == AttributeType.S ? "string" : "binary")} value. Key: {name}");
    }

    private void Collect(Condition condition)
    {
        switch (condition)
        {
            case Condition.Test test: Add(test); break;
            case Condition.And all:
                foreach (Condition part in all.Parts) { Collect(part); }
                break;
            default: throw InvalidOperator(condition is Condition.Or ? "OR" : "NOT");
        }
    }

    private void Add(Condition.Test test)
    {
        var sort = (SortOperator)test.Operator;
        if (!Enum.IsDefined(sort)) { throw InvalidOperator(OperatorNames.Of(test.Operator)); }
        if (test.Operands.Any(static operand => operand is Operand.SizeOf))
        {
            throw new ValidationException("KeyConditionExpressions cannot contain nested operations");
        }

        string name = test.Paths.ToArray() switch
        {
            [] => throw InvalidCondition("No key attribute specified"),
            [{ IsTopLevel: true } path] => path.Root,
            [_] => throw new ValidationException("KeyConditionExpressions cannot have conditions on nested attributes"),
            _ => throw InvalidCondition("Multiple attribute names used in one condition"),
        };
        if (test.Operands[0] is Operand.Constant) { sort = Mirror(sort); }
        AttributeValue[] values = [.. test.Operands.OfType<Operand.Constant>().Select(static one => one.Value)];
        if (!_tests.TryAdd(name, new(sort, values[0], values.ElementAtOrDefault(1))))
        {
            throw new ValidationException("KeyConditionExpressions must only contain one condition per key");
        }
    }
}
