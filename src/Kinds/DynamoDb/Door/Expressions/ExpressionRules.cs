using System.Collections.Immutable;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>The checks that need no data. Each returns DynamoDB's words for a problem, or null.</summary>
internal static class ExpressionRules
{
    private const int MaxInOperands = 100;

    /// <summary>Checks the operands of a comparison or of a condition's function.</summary>
    public static string? Test(Condition.Test test)
    {
        string name = OperatorNames.Of(test.Operator);
        ImmutableArray<Operand> operands = test.Operands;
        if (!test.HasRightArity) { return WrongCount(name, operands); }
        return Distinct(name, operands) ?? test.Operator switch
        {
            TestOperator.Equal or TestOperator.NotEqual or TestOperator.Contains => null,
            TestOperator.Exists or TestOperator.NotExists => Path(name, operands[0]),
            TestOperator.BeginsWith => Types(name, operands, AttributeType.S, AttributeType.B),
            TestOperator.HasType => Types(name, [operands[1]], AttributeType.S) ?? TypeName(name, operands[1]),
            TestOperator.In => operands.Length - 1 > MaxInOperands
                ? $"The IN operator is provided with too many operands; number of operands: {operands.Length - 1}"
                : null,
            _ => Types(name, operands, AttributeType.S, AttributeType.N, AttributeType.B) ?? Bounds(operands),
        };
    }

    /// <summary>Checks the operands whose types are known without an item.</summary>
    public static string? Types(
        string name, ImmutableArray<Operand> operands, params ReadOnlySpan<AttributeType> allowed)
    {
        foreach (Operand operand in operands)
        {
            if (TypeOf(operand) is { } type && !allowed.Contains(type)) { return WrongType(name, $"{type}"); }
        }

        return null;
    }

    /// <summary>Checks that an operand is a path.</summary>
    public static string? Path(string name, Operand operand) =>
        operand is Operand.At ? null : $"Operator or function requires a document path; operator or function: {name}";

    /// <summary>Checks that no path leads into another, and that no value is used as both a map and a list.</summary>
    public static string? Disjoint(IEnumerable<DocumentPath> paths, int depth = 0)
    {
        foreach (IGrouping<PathStep, DocumentPath> group in paths.GroupBy(path => path.Steps[depth]))
        {
            DocumentPath first = group.First();
            foreach (DocumentPath other in group.Skip(1))
            {
                if (Clash(first, other, depth + 1) is not { } verb) { continue; }
                return $"Two document paths {verb} with each other; must remove or rewrite one of these paths; " +
                    $"path one: {Quote(first)}, path two: {Quote(other)}";
            }

            if (group.Count() > 1 && Disjoint(group, depth + 1) is { } problem) { return problem; }
        }

        return null;
    }

    public static string WrongCount(string name, ImmutableArray<Operand> operands) =>
        "Incorrect number of operands for operator or function; " +
        $"operator or function: {name}, number of operands: {operands.Length}";

    public static string Misused(string function) =>
        $"The function is not allowed to be used this way in an expression; function: {function}";

    public static string Unknown(string function) => $"Invalid function name; function: {function}";

    private static string WrongType(string name, string type) =>
        $"Incorrect operand type for operator or function; operator or function: {name}, operand type: {type}";

    private static AttributeType? TypeOf(Operand operand) => operand switch
    {
        Operand.Constant constant => constant.Value.Type,
        Operand.SizeOf => AttributeType.N,
        _ => null,
    };

    private static string? Clash(DocumentPath one, DocumentPath other, int depth) =>
        one.Steps.Length == depth || other.Steps.Length == depth ? "overlap"
        : (one.Steps[depth].Name is null) != (other.Steps[depth].Name is null) ? "conflict"
        : null;

    private static string? Distinct(string name, ImmutableArray<Operand> operands) =>
        operands is [Operand.At first, Operand.At second] && first.Path.Steps.SequenceEqual(second.Path.Steps)
            ? "The first operand must be distinct from the remaining operands for this operator or function; " +
                $"operator: {name}, first operand: {Quote(first.Path)}"
            : null;

    private static string? TypeName(string name, Operand operand)
    {
        if (operand is not Operand.Constant constant) { return WrongType(name, "{NS,SS,L,BS,N,M,B,BOOL,NULL,S}"); }
        string type = constant.Value.AsString();
        return Enum.GetNames<AttributeType>().Contains(type)
            ? null
            : $"Invalid attribute type name found; type: {Quote(type)}, valid types: {{B,NULL,SS,BOOL,L,BS,N,NS,S,M}}";
    }

    private static string? Bounds(ImmutableArray<Operand> operands)
    {
        if (operands is not [_, Operand.Constant(var lower), Operand.Constant(var upper)]) { return null; }
        if (lower.Type == upper.Type && lower.CompareTo(upper) <= 0) { return null; }
        string rule = lower.Type == upper.Type
            ? "upper bound to be greater than or equal to lower bound"
            : "same data type for lower and upper bounds";
        return $"The BETWEEN operator requires {rule}; lower bound operand: AttributeValue: {Quote(lower)}, " +
            $"upper bound operand: AttributeValue: {Quote(upper)}";
    }

    private static string Quote(object part) => Parameters.Echo($"{part}");
}
