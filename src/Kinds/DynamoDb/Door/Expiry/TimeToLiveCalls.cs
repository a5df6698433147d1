using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Expiry;

/// <summary>The calls on a table's TTL setting.</summary>
internal static class TimeToLiveCalls
{
    private const string Specification = "TimeToLiveSpecification";
    private const int MaxAttributeLength = 255;

    /// <summary>Serves UpdateTimeToLive.</summary>
    public static async ValueTask UpdateAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string name = request.TableName();
        Parameters? setting = request.Require(Specification).Object(Specification)?.Require("AttributeName", "Enabled");
        string attribute = setting?.String("AttributeName", 1, MaxAttributeLength) ?? "";
        bool isEnabled = setting?.Bool("Enabled") == true;
        request.Check();
        call.RequireManage(name);
        await call.ChangeTableAsync(name, table => table with { Expiry = Changed(table.Expiry, attribute, isEnabled) });

        call.Json.WriteStartObject(Specification);
        call.Json.WriteString("AttributeName", attribute);
        call.Json.WriteBoolean("Enabled", isEnabled);
        call.Json.WriteEndObject();
    }

    /// <summary>Serves DescribeTimeToLive.</summary>
    public static async ValueTask DescribeAsync(TableCall call)
    {
        string name = new Parameters(call.Request).TableName();
        call.RequireSee(name);
        ExpiryDefinition? expiry = (await call.FreshTableAsync(name)).Expiry;

        call.Json.WriteStartObject("TimeToLiveDescription");
        call.Json.WriteString("TimeToLiveStatus", expiry is null ? "DISABLED" : "ENABLED");
        if (expiry is not null) { call.Json.WriteString("AttributeName", expiry.Attribute); }
        call.Json.WriteEndObject();
    }

    private static ExpiryDefinition? Changed(ExpiryDefinition? old, string attribute, bool isEnabled) => old switch
    {
        null => isEnabled ? new(attribute) : throw DynamoDbException.Validation("TimeToLive is already disabled"),
        _ when old.Attribute != attribute => throw DynamoDbException.Validation(
            $"TimeToLive is active on a different AttributeName: current AttributeName is {old.Attribute}"),
        _ => isEnabled ? throw DynamoDbException.Validation("TimeToLive is already enabled") : null,
    };
}
