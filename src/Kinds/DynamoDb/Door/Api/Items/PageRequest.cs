using Quorate.DynamoDb.Door.Expressions;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>The parameters that Query and Scan share.</summary>
internal sealed class PageRequest
{
    private const string Specific = "SPECIFIC_ATTRIBUTES";
    private const string Count = "COUNT";
    private const string All = "ALL_ATTRIBUTES";
    private const string AllProjected = "ALL_PROJECTED_ATTRIBUTES";

    private readonly string? _index;
    private readonly string? _select;
    private readonly int _limit;

    /// <summary>Reads them, and checks all that does not depend on the table.</summary>
    public PageRequest(Parameters request, long? limit, ExpressionKinds kinds)
    {
        Capacity = ConsumedCapacity.Of(request);
        IsConsistent = request.Bool("ConsistentRead") == true;
        _index = request.Name("IndexName");
        _select = request.Choice("Select", Specific, Count, All, AllProjected);
        request.Check();
        _limit = (int)(limit ?? int.MaxValue);
        StartKey = request.Item("ExclusiveStartKey");
        Expressions = RequestExpressions.Parse(request.Json, kinds | ExpressionKinds.Projection);

        string source = request.Has("AttributesToGet") ? "AttributesToGet" : "ProjectionExpression";
        string? problem = (_select, Expressions.Projection) switch
        {
            (Specific, null) =>
                $"Must specify the AttributesToGet or ProjectionExpression when choosing to get {Specific}",
            (Count, not null) => $"Cannot specify the {source} when choosing to get only the Count",
            (All or AllProjected, not null) => $"Cannot specify the {source} when choosing to get {_select}",
            (AllProjected, _) when _index is null =>
                $"{AllProjected} can be used only when Querying using an IndexName",
            _ => null,
        };
        bool isCounted = problem is not null && kinds.HasFlag(ExpressionKinds.KeyCondition);
        ItemRequests.ThrowIfInvalid(isCounted ? Parameters.Counted([problem!]) : problem);
    }

    /// <summary>The counter of capacity, if the request asks for one.</summary>
    public ConsumedCapacity? Capacity { get; }

    /// <summary>The parameter ConsistentRead.</summary>
    public bool IsConsistent { get; }

    /// <summary>The parameter ExclusiveStartKey.</summary>
    public Item? StartKey { get; }

    /// <summary>The key condition, the filter and the projection.</summary>
    public RequestExpressions Expressions { get; }

    /// <summary>Returns the index to read, or null for the table. Throws if the index cannot serve the read.</summary>
    public IndexDefinition? IndexIn(TableDefinition table)
    {
        if (_index is null) { return null; }
        IndexDefinition index = table.FindIndex(_index)
            ?? throw DynamoDbException.Validation($"The table does not have the specified index: {_index}");
        if (!index.IsGlobal) { return index; }
        if (IsConsistent)
        {
            throw DynamoDbException.Validation("Consistent reads are not supported on global secondary indexes");
        }

        if (index.IsBackfilling)
        {
            throw DynamoDbException.Validation($"Cannot read from backfilling global secondary index: {_index}");
        }

        if (index.Projection != ProjectionType.All) { CheckProjected(index.ProjectedNames(table)); }
        return index;
    }

    /// <summary>Returns a read with these parameters.</summary>
    public PageRead ApplyTo(PageRead read, IndexDefinition? index) => read with
    {
        IndexId = index?.Id ?? 0,
        StartKey = StartKey,
        Limit = _limit,
        Filter = Expressions.Filter,
        Projection = Expressions.Projection,
        CountsOnly = _select == Count,
        SelectsAll = _select == All,
    };

    // Unlike a local index, a global one cannot fetch other attributes from its table.
    private void CheckProjected(IEnumerable<string> projected)
    {
        if (_select == All)
        {
            throw ValidationException.InvalidParameter($"Select type {All} is not supported for global secondary "
                + $"index {_index} because its projection type is not ALL");
        }

        string[] missing = [.. (Expressions.Projection?.Paths ?? []).Select(path => path.Root).Except(projected)];
        if (missing.Length == 0) { return; }
        throw ValidationException.InvalidParameter(
            $"Global secondary index {_index} does not project [{Parameters.Echo(string.Join(", ", missing))}]");
    }
}
