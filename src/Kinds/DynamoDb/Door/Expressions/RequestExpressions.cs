using System.Text.Json;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>The expressions that a call accepts.</summary>
[Flags]
internal enum ExpressionKinds
{
    Condition = 1,
    Update = 2,
    Projection = 4,
    KeyCondition = 8,
    QueryFilter = 16,
    ScanFilter = 32,
}

/// <summary>The trees of one request, from its expressions or from the legacy parameters.</summary>
internal sealed class RequestExpressions
{
    private const string KeyExpression = "KeyConditionExpression";
    private const string LegacyKey = "KeyConditions";

    private const ExpressionKinds Conditions =
        ExpressionKinds.Condition | ExpressionKinds.QueryFilter | ExpressionKinds.ScanFilter;

    private static readonly RequestExpressions None = new();

    // In the order in which DynamoDB's errors list them.
    private static readonly Form[] Forms =
    [
        new(ExpressionKinds.Projection, "ProjectionExpression", "AttributesToGet"),
        new(ExpressionKinds.Update, "UpdateExpression", "AttributeUpdates"),
        new(ExpressionKinds.Condition, "ConditionExpression", "Expected"),
        new(ExpressionKinds.QueryFilter, "FilterExpression", "QueryFilter"),
        new(ExpressionKinds.ScanFilter, "FilterExpression", "ScanFilter"),
        new(ExpressionKinds.KeyCondition, KeyExpression, LegacyKey),
    ];

    private KeyTests? _keyTests;
    private string _filterName = "Filter Expression";

    /// <summary>The condition of a write.</summary>
    public Condition? Condition { get; private set; }

    /// <summary>The filter of a Query or Scan.</summary>
    public Condition? Filter { get; private set; }

    /// <summary>The changes of an update.</summary>
    public Update? Update { get; private set; }

    /// <summary>The parts of items to return.</summary>
    public Projection? Projection { get; private set; }

    /// <inheritdoc cref="Placeholders.SubstitutedBytes"/>
    public int SubstitutedBytes { get; private set; }

    /// <summary>Whether the request has a key condition.</summary>
    public bool HasKeyCondition => _keyTests is not null;

    /// <summary>Parses a request, an action of a transaction, or a table's part of a batch.</summary>
    /// <exception cref="ValidationException">Something is wrong, whatever the table and its data are.</exception>
    public static RequestExpressions Parse(JsonElement json, ExpressionKinds kinds)
    {
        var request = new Parameters(json);
        string? expressions = null;
        string? legacy = null;
        foreach (Form form in Forms)
        {
            if ((form.Kind & kinds) == 0) { continue; }
            ListIfPresent(request, form.Expression, ref expressions);
            ListIfPresent(request, form.Legacy, ref legacy);
            if ((form.Kind & Conditions) != 0) { ListIfPresent(request, LegacyParameters.JunctionMember, ref legacy); }
        }

        if (expressions is not null)
        {
            // KeyConditions was the last parameter to get an expression, so it may accompany the others.
            bool isAllowed = legacy is null || (legacy == LegacyKey && !request.Has(KeyExpression));
            return isAllowed ? FromExpressions(request, kinds) : throw new ValidationException(
                "Can not use both expression and non-expression parameters in the same request: " +
                $"Non-expression parameters: {{{legacy}}} Expression parameters: {{{expressions}}}");
        }

        RefusePlaceholders(request, kinds);
        return legacy is null ? None : FromLegacy(request, kinds);
    }

    /// <summary>Matches the key condition with the keys of a table or index, which the filter must not use.</summary>
    public KeyCondition BindKey(KeySchema schema)
    {
        KeyCondition key = _keyTests?.Bind(schema)
            ?? throw new ValidationException(
                "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.");
        DocumentPath? onKey = Filter?.Paths.FirstOrDefault(path => schema.Contains(path.Root));
        return onKey is null ? key : throw new ValidationException(
            $"{_filterName} can only contain non-primary key attributes: Primary key attribute: {onKey.Root}");
    }

    private static IEnumerable<Form> FormsOf(ExpressionKinds kinds) => Forms.Where(form => (form.Kind & kinds) != 0);

    private static void ListIfPresent(Parameters request, string member, ref string? list)
    {
        if (request.Has(member)) { list = list is null ? member : $"{list}, {member}"; }
    }

    private static void RefusePlaceholders(Parameters request, ExpressionKinds kinds)
    {
        const string Rule = "can only be specified when using expressions";
        if (request.Has(Placeholders.NamesMember))
        {
            throw new ValidationException($"{Placeholders.NamesMember} {Rule}");
        }

        if (kinds == ExpressionKinds.Projection || !request.Has(Placeholders.ValuesMember)) { return; }
        string[] absent = [.. FormsOf(kinds & ~ExpressionKinds.Projection).Select(static form => form.Expression)];
        string verb = absent.Length == 1 ? "is" : "are";
        throw new ValidationException(
            $"{Placeholders.ValuesMember} {Rule}: {string.Join(" and ", absent)} {verb} null");
    }

    private static RequestExpressions FromExpressions(Parameters request, ExpressionKinds kinds)
    {
        var trees = new RequestExpressions();
        var placeholders = new Placeholders(request);
        Condition? key = null;
        foreach ((ExpressionKinds kind, string member, _) in FormsOf(kinds))
        {
            if (request.String(member) is not { } text) { continue; }
            switch (kind)
            {
                case ExpressionKinds.Projection:
                    trees.Projection = new ProjectionParser(member, text, placeholders).Parse();
                    break;
                case ExpressionKinds.Update:
                    trees.Update = new UpdateParser(member, text, placeholders).Parse();
                    break;
                case ExpressionKinds.Condition:
                    trees.Condition = new ConditionParser(member, text, placeholders).Parse();
                    break;
                case ExpressionKinds.KeyCondition:
                    key = new ConditionParser(member, text, placeholders).Parse();
                    break;
                default:
                    trees.Filter = new ConditionParser(member, text, placeholders).Parse();
                    break;
            }
        }

        placeholders.CheckAllUsed();
        trees.SubstitutedBytes = placeholders.SubstitutedBytes;
        if (key is not null) { trees._keyTests = new(key); }
        else if (kinds.HasFlag(ExpressionKinds.KeyCondition) && request.Has(LegacyKey))
        {
            trees._keyTests = LegacyParameters.ReadKeyTests(request, LegacyKey);
        }

        return trees;
    }

    private static RequestExpressions FromLegacy(Parameters request, ExpressionKinds kinds)
    {
        var trees = new RequestExpressions();
        foreach ((ExpressionKinds kind, _, string member) in FormsOf(kinds))
        {
            switch (kind)
            {
                case ExpressionKinds.Projection when request.Has(member):
                    trees.Projection = LegacyParameters.ReadProjection(request, member);
                    break;
                case ExpressionKinds.Update when request.Has(member):
                    trees.Update = LegacyParameters.ReadUpdate(request, member);
                    break;
                case ExpressionKinds.KeyCondition when request.Has(member):
                    trees._keyTests = LegacyParameters.ReadKeyTests(request, member);
                    break;
                case ExpressionKinds.Condition:
                    trees.Condition = LegacyParameters.ReadCondition(request, member, LegacyComparison.ReadExpected);
                    break;
                case ExpressionKinds.QueryFilter or ExpressionKinds.ScanFilter:
                    trees.Filter = LegacyParameters.ReadCondition(request, member, LegacyComparison.Read);
                    trees._filterName = member;
                    break;
            }
        }

        return trees;
    }

    private sealed record Form(ExpressionKinds Kind, string Expression, string Legacy);
}
