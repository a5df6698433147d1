using System.Collections.Immutable;
using System.Text.Json;
using Quorate.Core;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;
using static Quorate.DynamoDb.Machine.ValidationException;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>Translates the parameters that preceded expressions into the same trees.</summary>
internal static class LegacyParameters
{
    public const string JunctionMember = "ConditionalOperator";

    private const int MaxEntries = ExpressionFormat.MaxNodes / 2;

    /// <summary>Reads Expected, QueryFilter or ScanFilter, with the operator that joins its entries.</summary>
    public static Condition? ReadCondition(Parameters request, string member, Func<string, Parameters, Condition> read)
    {
        string? junction = request.Choice(JunctionMember, "OR", "AND");
        request.Check();
        ImmutableArray<Condition> parts = Entries(request, member, read);
        if (parts.IsEmpty)
        {
            return junction is null ? null : throw InvalidParameter(
                $"{JunctionMember} can only be used when Filter or Expected has two or more elements");
        }

        Condition condition = junction == "OR" ? new Condition.Or(parts) : new Condition.And(parts);
        return CountNodes(condition) <= ExpressionFormat.MaxNodes ? condition : throw TooLarge(member);
    }

    /// <summary>Reads KeyConditions.</summary>
    public static KeyTests ReadKeyTests(Parameters request, string member)
    {
        ImmutableArray<Condition> parts = Entries(request, member, LegacyComparison.Read);
        return parts.All(static part => part is Condition.Test test && Enum.IsDefined((SortOperator)test.Operator))
            ? new(new Condition.And(parts))
            : throw new ValidationException("Attempted conditional constraint is not an indexable operation");
    }

    /// <summary>Reads AttributeUpdates.</summary>
    public static Update ReadUpdate(Parameters request, string member) =>
        new(Entries(request, member, ReadAction), IsLegacy: true);

    /// <summary>Reads AttributesToGet.</summary>
    public static Projection ReadProjection(Parameters request, string member)
    {
        JsonElement list = request.Member(member, JsonValueKind.Array).GetValueOrDefault();
        if (Parameters.LengthRule(list.GetArrayLength(), 1, MaxEntries) is { } rule)
        {
            request.Violate(member, Parameters.Echo(list), rule);
            request.Check();
        }

        SortedSet<string> names = new(StringComparer.Ordinal);
        foreach (JsonElement element in list.EnumerateArray())
        {
            string name = ValueJson.CheckName(Parameters.Expect(element, JsonValueKind.String).GetString()!);
            if (!names.Add(name)) { throw InvalidParameter($"Duplicate value in attribute name: {name}"); }
        }

        return new([.. names.Select(DocumentPath.Of)]);
    }

    /// <summary>Reads the member Value of an entry.</summary>
    public static AttributeValue? ValueOf(Parameters entry) =>
        entry.Member("Value", JsonValueKind.Object) is { } json ? ValueJson.ReadValue(json) : null;

    private static UpdateAction ReadAction(string name, Parameters entry)
    {
        string action = entry.Choice("Action", "ADD", "PUT", "DELETE") ?? "PUT";
        entry.Check();
        AttributeValue? value = ValueOf(entry);
        return (action, value) switch
        {
            ("DELETE", null) => UpdateAction.Remove(name),
            (_, null) => throw InvalidParameter("Only DELETE action is allowed when no attribute value is specified"),
            ("PUT", _) => UpdateAction.Set(name, value),
            ("ADD", { IsSet: true } or { Type: AttributeType.N or AttributeType.L }) => UpdateAction.Add(name, value),
            ("ADD", _) => throw InvalidParameter($"ADD action is not supported for the type {value.Type}"),
            (_, { IsSet: true }) => new(UpdateKind.Delete, DocumentPath.Of(name), new Operand.Constant(value)),
            _ => throw InvalidParameter($"DELETE action with value is not supported for the type {value.Type}"),
        };
    }

    private static ImmutableArray<T> Entries<T>(Parameters request, string member, Func<string, Parameters, T> read)
    {
        if (request.Member(member, JsonValueKind.Object) is not { } json) { return []; }
        if (json.GetPropertyCount() > MaxEntries) { throw TooLarge(member); }
        OrderedDictionary<string, T> entries = [];
        foreach (JsonProperty property in json.EnumerateObject())
        {
            string name = ValueJson.CheckName(property.Name);
            entries[name] = read(name, request.Nested($"{member}.{name}.member", property.Value));
        }

        return [.. entries.Values];
    }

    private static int CountNodes(Condition condition) => 1 + condition switch
    {
        Condition.Test test => test.Operands.Length,
        Condition.Not negation => CountNodes(negation.Part),
        Condition.And all => all.Parts.Sum(CountNodes),
        Condition.Or any => any.Parts.Sum(CountNodes),
        _ => throw Invariant.Unreachable(condition),
    };

    private static ValidationException TooLarge(string member) =>
        InvalidParameter($"{member} has too many attributes or values");
}
