using System.Text.Json;
using Quorate.DynamoDb.Door.Expressions;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>The calls that read a page of items.</summary>
internal static class PageCalls
{
    private const int MaxSegments = 1_000_000;

    /// <summary>Serves Query.</summary>
    public static async ValueTask QueryAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string name = request.TableName();
        bool isBackward = request.Bool("ScanIndexForward") == false;
        long? limit = request.Integer("Limit", long.MinValue);
        if (limit < 1) { request.ViolateAt("Limit", "Member must have value greater than or equal to 1"); }
        var page = new PageRequest(request, limit, ExpressionKinds.KeyCondition | ExpressionKinds.QueryFilter);
        if (!page.Expressions.HasKeyCondition)
        {
            throw DynamoDbException.Validation(
                "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.");
        }

        call.RequireRead(name);
        TableDefinition table = await call.TableAsync(name).ConfigureAwait(false);
        IndexDefinition? index = page.IndexIn(table);
        var key = page.Expressions.BindKey(index?.Key ?? table.Key);
        await ReadAsync(call, table, page, page.ApplyTo(new QueryPage(table.Id, key, isBackward), index))
            .ConfigureAwait(false);
    }

    /// <summary>Serves Scan.</summary>
    public static async ValueTask ScanAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string name = request.TableName();
        long? segment = request.Integer("Segment", 0, MaxSegments - 1);
        long? total = request.Integer("TotalSegments", 1, MaxSegments);
        var page = new PageRequest(request, request.Integer("Limit", 1), ExpressionKinds.ScanFilter);
        ItemRequests.ThrowIfInvalid((segment, total) switch
        {
            (not null, null) => "The TotalSegments parameter is required but was not present in the request when "
                + "Segment parameter is present",
            (null, not null) => "The Segment parameter is required but was not present in the request when "
                + "parameter TotalSegments is present",
            _ when segment >= total => "The Segment parameter is zero-based and must be less than parameter "
                + $"TotalSegments: Segment: {segment} is not less than TotalSegments: {total}",
            _ => null,
        });

        call.RequireRead(name);
        TableDefinition table = await call.TableAsync(name).ConfigureAwait(false);
        var scan = new ScanPage(table.Id, (int)(segment ?? 0), (int)(total ?? 1));
        await ReadAsync(call, table, page, page.ApplyTo(scan, page.IndexIn(table))).ConfigureAwait(false);
    }

    private static async ValueTask ReadAsync(TableCall call, TableDefinition table, PageRequest page, PageRead read)
    {
        await call.ReserveAsync(TableLimits.MaxPageBytes + TableLimits.MaxItemBytes).ConfigureAwait(false);
        ReadResult result =
            await call.Keyspace.Store.ReadPageAsync(call, table, read, page.IsConsistent).ConfigureAwait(false);

        Utf8JsonWriter json = call.Json;
        if (!read.CountsOnly)
        {
            json.WriteStartArray("Items");
            foreach (Item? item in result.Items) { ValueJson.WriteItem(json, item!); }
            json.WriteEndArray();
        }

        json.WriteNumber("Count", result.Count);
        json.WriteNumber("ScannedCount", result.Scanned);
        if (result.LastKey is { } last) { ValueJson.WriteItem(json, "LastEvaluatedKey", last); }
        page.Capacity?.AddRead(table, result.Bytes, page.IsConsistent, table.FindIndex(read.IndexId));
        page.Capacity?.WriteOne(json);
    }
}
