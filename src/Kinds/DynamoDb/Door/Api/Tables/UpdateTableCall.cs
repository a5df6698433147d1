using System.Collections.Immutable;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>Serves UpdateTable.</summary>
internal static class UpdateTableCall
{
    private static readonly string[] IndexActions = ["Create", "Update", "Delete"];

    private static readonly string[] Changes =
    [
        "ProvisionedThroughput", "BillingMode", "StreamSpecification", "SSESpecification", "DeletionProtectionEnabled",
        "OnDemandThroughput", "WarmThroughput", TableFeatures.TableClass,
    ];

    /// <summary>Changes a table's settings and global indexes.</summary>
    public static async ValueTask ServeAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string name = request.TableName();
        var billing = new Billing(request);
        Parameters[] updates = request.Objects("GlobalSecondaryIndexUpdates", 0, SchemaReader.MaxListLength);
        var schema = new SchemaReader(request);
        var features = new TableFeatures(request, call.Keyspace.Node.RequiresEncryption);
        var capacity = Capacity.Read(request);
        CheckActions(request, updates);
        call.RequireManage(name);

        TableDefinition changed = await call.ChangeTableAsync(name, table =>
        {
            table = WithThroughput(features.ApplyTo(table), billing.After(table.Throughput));
            table = capacity.ApplyTo(Capacity.Prune(table));
            foreach (Parameters update in updates)
            {
                table = table with { Indexes = Apply(table, schema, update) };
                if ((update.Object("Create") ?? update.Object("Update")) is not { } index) { continue; }
                table = Capacity.Read(index).ApplyTo(table, index.Name("IndexName")!);
            }

            SchemaReader.CheckIndexes(table);
            Billing.CheckIndexes(table);
            return Capacity.Prune(table);
        }).ConfigureAwait(false);
        await CatalogueCalls.WriteWithSizesAsync(call, changed, "TableDescription").ConfigureAwait(false);
    }

    private static void CheckActions(Parameters request, Parameters[] updates)
    {
        if (updates.Length == 0 && !Changes.Any(request.Has))
        {
            throw DynamoDbException.Validation(
                $"UpdateTable requires at least one of {string.Join(", ", Changes)} or GlobalSecondaryIndexUpdates");
        }

        if (updates.Any(static update => IndexActions.Count(update.Has) != 1))
        {
            throw ValidationException.InvalidParameter(
                "A GlobalSecondaryIndexUpdate must contain exactly one of Create, Update and Delete");
        }

        if (updates.Count(static update => !update.Has("Update")) <= 1) { return; }
        throw new DynamoDbException(
            "LimitExceededException",
            "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table");
    }

    private static TableDefinition WithThroughput(TableDefinition table, Throughput throughput) => table with
    {
        Throughput = throughput,
        Indexes = throughput == default
            ? [.. table.Indexes.Select(static index => index with { Throughput = default })]
            : table.Indexes,
    };

    private static ImmutableArray<IndexDefinition> Apply(TableDefinition table, SchemaReader schema, Parameters update)
    {
        if (update.Object("Create") is { } create) { return Add(table, schema.ReadIndex(create, isGlobal: true)); }
        Parameters action = update.Object("Delete") ?? update.Object("Update")!;
        string? name = action.Require("IndexName").Name("IndexName");
        Throughput? throughput = Billing.ReadThroughput(action);
        action.Check();
        if (table.FindIndex(name!) is not { IsGlobal: true } index)
        {
            throw DynamoDbException.NotFound($"Requested resource not found: Index {name} for table {table.Name}");
        }

        return update.Has("Delete")
            ? table.Indexes.Remove(index)
            : table.Indexes.Replace(index, index with { Throughput = throughput ?? index.Throughput });
    }

    private static ImmutableArray<IndexDefinition> Add(TableDefinition table, IndexDefinition index)
    {
        if (table.FindIndex(index.Name) is not null)
        {
            throw DynamoDbException.Validation("Attempting to create an index which already exists");
        }

        if (table.Attributes.Any(old => index.Key.Contains(old.Name) && !index.Key.Elements.Contains(old)))
        {
            throw ValidationException.InvalidParameter("Attributes cannot be redefined. Please check that your "
                + "attribute has the same type as previously defined.");
        }

        return table.Indexes.Add(index);
    }
}
