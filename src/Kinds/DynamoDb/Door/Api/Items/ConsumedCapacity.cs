using System.Text.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>Counts the capacity units that DynamoDB would charge for a call.</summary>
internal sealed class ConsumedCapacity(bool showsIndexes)
{
    private const int ReadUnitBytes = 4096;
    private const int WriteUnitBytes = 1024;
    private const int TransactionFactor = 2;

    private readonly List<Charge> _charges = [];

    // A transaction reports its units a second time, as read or write units.
    private string? _transactionProperty;

    /// <summary>Returns a counter if the request asks for one.</summary>
    public static ConsumedCapacity? Of(Parameters request) =>
        request.Choice("ReturnConsumedCapacity", "INDEXES", "TOTAL", "NONE") is { } mode and not "NONE"
            ? new(showsIndexes: mode == "INDEXES")
            : null;

    /// <summary>Counts the read of an item or a page.</summary>
    public void AddRead(TableDefinition table, long bytes, bool isConsistent, IndexDefinition? index = null) =>
        _charges.Add(new(table.Name, index, Units(bytes, ReadUnitBytes) * (isConsistent ? 1 : 0.5)));

    /// <summary>Counts a write and its changes of indexes.</summary>
    public void AddWrite(TableDefinition table, TableReply reply, int factor = 1)
    {
        _charges.Add(new(table.Name, null, Units(reply.Bytes, WriteUnitBytes) * factor));
        foreach ((long id, int units) in reply.Indexes)
        {
            if (table.FindIndex(id) is { } index) { _charges.Add(new(table.Name, index, units)); }
        }
    }

    /// <summary>Counts a read of a transaction.</summary>
    public void AddTransactionalRead(TableDefinition table, long bytes)
    {
        _transactionProperty = "ReadCapacityUnits";
        _charges.Add(new(table.Name, null, Units(bytes, ReadUnitBytes) * TransactionFactor));
    }

    /// <summary>Counts a write of a transaction.</summary>
    public void AddTransactionalWrite(TableDefinition table, TableReply reply)
    {
        _transactionProperty = "WriteCapacityUnits";
        AddWrite(table, reply, TransactionFactor);
    }

    /// <summary>Reports a call on one table.</summary>
    public void WriteOne(Utf8JsonWriter json)
    {
        json.WritePropertyName("ConsumedCapacity");
        WriteTable(json, _charges);
    }

    /// <summary>Reports a batch or a transaction.</summary>
    public void WriteAll(Utf8JsonWriter json)
    {
        json.WriteStartArray("ConsumedCapacity");
        foreach (var table in _charges.GroupBy(static charge => charge.Table)) { WriteTable(json, [.. table]); }
        json.WriteEndArray();
    }

    private static long Units(long bytes, int unitBytes) => Math.Max(1, (bytes + unitBytes - 1) / unitBytes);

    private void WriteTable(Utf8JsonWriter json, List<Charge> charges)
    {
        json.WriteStartObject();
        json.WriteString("TableName", charges[0].Table);
        WriteSum(json, charges);
        if (showsIndexes)
        {
            json.WriteStartObject("Table");
            WriteSum(json, charges.Where(static charge => charge.Index is null));
            json.WriteEndObject();
            WriteIndexes(json, "LocalSecondaryIndexes", charges.FindAll(static one => one.Index?.IsGlobal == false));
            WriteIndexes(json, "GlobalSecondaryIndexes", charges.FindAll(static one => one.Index?.IsGlobal == true));
        }

        json.WriteEndObject();
    }

    private void WriteIndexes(Utf8JsonWriter json, string property, List<Charge> charges)
    {
        if (charges.Count == 0) { return; }
        json.WriteStartObject(property);
        foreach (var index in charges.GroupBy(static charge => charge.Index!.Name))
        {
            json.WriteStartObject(index.Key);
            WriteSum(json, index);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private void WriteSum(Utf8JsonWriter json, IEnumerable<Charge> charges)
    {
        double units = charges.Sum(static charge => charge.Units);
        json.WriteNumber("CapacityUnits", units);
        if (_transactionProperty is not null) { json.WriteNumber(_transactionProperty, units); }
    }

    private sealed record Charge(string Table, IndexDefinition? Index, double Units);
}
