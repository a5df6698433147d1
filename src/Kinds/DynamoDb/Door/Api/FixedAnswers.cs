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
