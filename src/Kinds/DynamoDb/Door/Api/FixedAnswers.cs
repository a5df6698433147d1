using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api;

/// <summary>Calls about features that Quorate lacks. Tools make them before they use a table.</summary>
internal static class FixedAnswers
{
    private const int EndpointCacheMinutes = 1440;

    // DynamoDB's default quotas. Quorate does not enforce them.
    private const int AccountUnits = 80_000;
    private const int TableUnits = 40_000;

    /// <summary>DescribeEndpoints returns the address that the client has used, which may be a proxy's.</summary>
    public static ValueTask EndpointsAsync(TableCall call)
    {
        string host = call.Header("host") ?? throw DynamoDbException.Validation("The request has no Host header.");
        call.Json.WriteStartArray("Endpoints");
        call.Json.WriteStartObject();
        call.Json.WriteString("Address", host);
        call.Json.WriteNumber("CachePeriodInMinutes", EndpointCacheMinutes);
        call.Json.WriteEndObject();
        call.Json.WriteEndArray();
        return default;
    }

    /// <summary>Serves DescribeLimits.</summary>
    public static ValueTask LimitsAsync(TableCall call)
    {
        call.Json.WriteNumber("AccountMaxReadCapacityUnits", AccountUnits);
        call.Json.WriteNumber("AccountMaxWriteCapacityUnits", AccountUnits);
        call.Json.WriteNumber("TableMaxReadCapacityUnits", TableUnits);
        call.Json.WriteNumber("TableMaxWriteCapacityUnits", TableUnits);
        return default;
    }

    /// <summary>Serves DescribeContinuousBackups.</summary>
    public static async ValueTask ContinuousBackupsAsync(TableCall call)
    {
        string name = new Parameters(call.Request).TableName();
        call.RequireSee(name);
        await DescribeBackupsAsync(call, name).ConfigureAwait(false);
    }

    /// <summary>Serves UpdateContinuousBackups, which can only leave point-in-time recovery disabled.</summary>
    public static async ValueTask UpdateContinuousBackupsAsync(TableCall call)
    {
        const string Specification = "PointInTimeRecoverySpecification";
        const string Enabled = "PointInTimeRecoveryEnabled";
        var request = new Parameters(call.Request);
        string name = request.TableName();
        bool? isEnabled = request.Require(Specification).Object(Specification)?.Require(Enabled).Bool(Enabled);
        request.Check();
        call.RequireManage(name);
        if (isEnabled == true)
        {
            throw DynamoDbException.Validation("Quorate does not support point-in-time recovery, so "
                + "UpdateContinuousBackups cannot enable it. Use 'quorate backup' instead.");
        }

        await DescribeBackupsAsync(call, name).ConfigureAwait(false);
    }

    /// <summary>Returns the handler of a call that lists resources of which Quorate has none.</summary>
    public static Func<TableCall, ValueTask> EmptyList(string property) => call =>
    {
        WriteEmpty(call, property);
        return default;
    };

    /// <summary>Serves DescribeKinesisStreamingDestination.</summary>
    public static async ValueTask KinesisDestinationsAsync(TableCall call)
    {
        await WriteTableAsync(call, new(call.Request)).ConfigureAwait(false);
        WriteEmpty(call, "KinesisDataStreamDestinations");
    }

    /// <summary>Serves DescribeContributorInsights.</summary>
    public static async ValueTask ContributorInsightsAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string? index = request.Name("IndexName");
        TableDefinition table = await WriteTableAsync(call, request).ConfigureAwait(false);
        if (index is not null)
        {
            call.Json.WriteString("IndexName", table.FindIndex(index)?.Name ?? throw DynamoDbException.NotFound());
        }

        call.Json.WriteString("ContributorInsightsStatus", "DISABLED");
    }

    /// <summary>Serves GetResourcePolicy, for a table or one of its streams.</summary>
    public static async ValueTask ResourcePolicyAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string? arn = request.Require("ResourceArn").String("ResourceArn");
        request.Check();
        string name = request.TableName("ResourceArn", Arn.PathOf(arn!)?[0] ?? arn!);
        call.RequireSee(name);
        await call.FreshTableAsync(name).ConfigureAwait(false);
        throw new DynamoDbException(
            "PolicyNotFoundException",
            $"Resource-based policy not found for the provided ResourceArn: {Parameters.Echo(arn!)}");
    }

    private static void WriteEmpty(TableCall call, string property)
    {
        call.Json.WriteStartArray(property);
        call.Json.WriteEndArray();
    }

    private static async ValueTask<TableDefinition> WriteTableAsync(TableCall call, Parameters request)
    {
        string name = request.TableName();
        call.RequireSee(name);
        call.Json.WriteString("TableName", name);
        return await call.FreshTableAsync(name).ConfigureAwait(false);
    }

    private static async ValueTask DescribeBackupsAsync(TableCall call, string name)
    {
        if (await call.Keyspace.Store.FindTableAsync(call, name, isFresh: true).ConfigureAwait(false) is null)
        {
            throw new DynamoDbException("TableNotFoundException", $"Table not found: {name}");
        }

        call.Json.WriteStartObject("ContinuousBackupsDescription");
        call.Json.WriteString("ContinuousBackupsStatus", "DISABLED");
        call.Json.WriteStartObject("PointInTimeRecoveryDescription");
        call.Json.WriteString("PointInTimeRecoveryStatus", "DISABLED");
        call.Json.WriteEndObject();
        call.Json.WriteEndObject();
    }
}
