using System.Text.Json;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>Writes a table's description into a response.</summary>
/// <param name="call">The request.</param>
/// <param name="table">The table.</param>
/// <param name="sizes">The known sizes of the table and its indexes by id, or null to report all as zero.</param>
internal sealed class TableDescription(
    TableCall call, TableDefinition table, Dictionary<long, (long Count, long Bytes)>? sizes = null)
{
    // What DynamoDB reports for a new on-demand table.
    private static readonly Throughput DefaultWarmThroughput = new(12_000, 4000);

    /// <summary>True for CreateTable and DeleteTable, which show only a warm throughput that was set.</summary>
    public bool IsTransient { get; init; }

    private Utf8JsonWriter Json => call.Json;

    private double CreatedSeconds => table.Created / 1000.0;

    /// <summary>Writes the property KeySchema.</summary>
    public static void WriteKey(Utf8JsonWriter json, KeySchema key)
    {
        json.WriteStartArray("KeySchema");
        foreach (KeyElement element in key.Partitions) { WriteAttribute(json, element, "KeyType", "HASH"); }
        foreach (KeyElement element in key.Sorts) { WriteAttribute(json, element, "KeyType", "RANGE"); }
        json.WriteEndArray();
    }

    /// <summary>Writes the whole description.</summary>
    public void Write(string property)
    {
        Json.WriteStartObject(property);
        WriteSummary(table.Status.ToString().ToUpperInvariant());
        Json.WriteNumber("CreationDateTime", CreatedSeconds);
        WriteKey(Json, table.Key);
        Json.WriteStartArray("AttributeDefinitions");
        foreach (KeyElement key in table.Attributes.OrderBy(static key => key.Name, StringComparer.Ordinal))
        {
            WriteAttribute(Json, key, "AttributeType", key.Type.ToString());
        }

        Json.WriteEndArray();
        foreach (var indexes in table.Indexes.GroupBy(static index => index.IsGlobal))
        {
            Json.WriteStartArray(indexes.Key ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes");
            foreach (IndexDefinition index in indexes) { WriteIndex(index); }
            Json.WriteEndArray();
        }

        Json.WriteEndObject();
    }

    /// <summary>Writes the response of DeleteTable, which has no schema.</summary>
    public void WriteDeleted()
    {
        Json.WriteStartObject("TableDescription");
        WriteSummary("DELETING");
        Json.WriteEndObject();
    }

    private static void WriteAttribute(Utf8JsonWriter json, KeyElement key, string property, string value)
    {
        json.WriteStartObject();
        json.WriteString("AttributeName", key.Name);
        json.WriteString(property, value);
        json.WriteEndObject();
    }

    private void WriteSummary(string status)
    {
        Json.WriteString("TableName", table.Name);
        Json.WriteString("TableStatus", status);
        Json.WriteString("TableArn", Arn.OfTable(call.Region, table.Name));
        Json.WriteString("TableId", Guid.ParseExact($"{table.Created:x16}{table.Id:x16}", "N"));
        Json.WriteBoolean("DeletionProtectionEnabled", table.IsProtected);
        WriteSize(table.Id, "TableSizeBytes");
        WriteThroughput(table.Throughput, Capacity.Of(table), status);
        if (table.Stream is { } stream) { WriteStream(stream); }
        if (table.Throughput == default)
        {
            Json.WriteStartObject("BillingModeSummary");
            Json.WriteString("BillingMode", Billing.OnDemand);
            Json.WriteNumber("LastUpdateToPayPerRequestDateTime", CreatedSeconds);
            Json.WriteEndObject();
        }

        // The table may have been restored into a cluster that does not encrypt.
        if (call.Keyspace.Node.RequiresEncryption
            && TableTags.Find(table.Settings, TableFeatures.Encryption) is { } type)
        {
            Json.WriteStartObject("SSEDescription");
            Json.WriteString("Status", "ENABLED");
            Json.WriteString("SSEType", type);
            Json.WriteEndObject();
        }

        if (TableTags.Find(table.Settings, TableFeatures.TableClass) is not { } tableClass) { return; }
        Json.WriteStartObject("TableClassSummary");
        Json.WriteString("TableClass", tableClass);
        Json.WriteEndObject();
    }

    private void WriteStream(StreamDefinition stream)
    {
        Json.WriteString("LatestStreamLabel", StreamNames.LabelOf(stream));
        Json.WriteString("LatestStreamArn", StreamNames.ArnOf(call.Region, table));
        if (!stream.IsEnabled) { return; }
        Json.WriteStartObject("StreamSpecification");
        Json.WriteBoolean("StreamEnabled", true);
        Json.WriteString("StreamViewType", StreamNames.ViewTypeOf(stream));
        Json.WriteEndObject();
    }

    private void WriteIndex(IndexDefinition index)
    {
        Json.WriteStartObject();
        Json.WriteString("IndexName", index.Name);
        Json.WriteString("IndexArn", Arn.OfIndex(call.Region, table.Name, index.Name));
        WriteKey(Json, index.Key);
        WriteProjection(index);
        WriteSize(index.Id, "IndexSizeBytes");
        if (index.IsGlobal)
        {
            bool isCreating = index.IsBackfilling || table.Status == TableStatus.Creating;
            string status = isCreating ? "CREATING" : "ACTIVE";
            Json.WriteString("IndexStatus", status);
            if (index.IsBackfilling) { Json.WriteBoolean("Backfilling", true); }
            WriteThroughput(index.Throughput, Capacity.Of(table, index.Name), status);
        }

        Json.WriteEndObject();
    }

    private void WriteProjection(IndexDefinition index)
    {
        Json.WriteStartObject("Projection");
        Json.WriteString("ProjectionType", SchemaReader.ProjectionTypes[(int)index.Projection]);
        if (!index.Included.IsEmpty)
        {
            Json.WriteStartArray("NonKeyAttributes");
            foreach (string name in index.Included) { Json.WriteStringValue(name); }
            Json.WriteEndArray();
        }

        Json.WriteEndObject();
    }

    private void WriteSize(long id, string bytesProperty)
    {
        (long Count, long Bytes) size = default;
        if (sizes?.TryGetValue(id, out size) == false) { return; }
        Json.WriteNumber("ItemCount", size.Count);
        Json.WriteNumber(bytesProperty, size.Bytes);
    }

    private void WriteThroughput(Throughput throughput, Capacity capacity, string status)
    {
        Json.WriteStartObject("ProvisionedThroughput");
        Json.WriteNumber("NumberOfDecreasesToday", 0);
        Json.WriteNumber("ReadCapacityUnits", throughput.Read);
        Json.WriteNumber("WriteCapacityUnits", throughput.Write);
        Json.WriteEndObject();
        if (capacity.Maximum != default && throughput == default)
        {
            Json.WriteStartObject("OnDemandThroughput");
            if (capacity.Maximum.Read != 0) { Json.WriteNumber("MaxReadRequestUnits", capacity.Maximum.Read); }
            if (capacity.Maximum.Write != 0) { Json.WriteNumber("MaxWriteRequestUnits", capacity.Maximum.Write); }
            Json.WriteEndObject();
        }

        if (IsTransient && capacity.Warm == default) { return; }
        Throughput warm = Capacity.Complete(capacity.Warm, throughput == default ? DefaultWarmThroughput : throughput);
        Json.WriteStartObject("WarmThroughput");
        Json.WriteNumber("ReadUnitsPerSecond", warm.Read);
        Json.WriteNumber("WriteUnitsPerSecond", warm.Write);
        Json.WriteString("Status", IsTransient && status != "DELETING" ? "UPDATING" : status); // Terraform polls it.
        Json.WriteEndObject();
    }
}
