using System.Collections.Immutable;
using System.Text.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>Serves CreateTable.</summary>
internal static class CreateTableCall
{
    // The stored setting by which an SDK's retry recognizes the table that its first attempt created.
    private const string Creator = "Invocation";

    /// <summary>Creates a table.</summary>
    public static async ValueTask ServeAsync(TableCall call)
    {
        TableDefinition table = Read(new Parameters(call.Request), call.Keyspace.Node.RequiresEncryption) with
        {
            Seed = call.Keyspace.Scheduler.NextRandom(),
        };
        call.RequireManage(table.Name);
        Invocation? invocation = Invocation.Of(call.Caller.Name, call.InvocationId, call.Body.Span);
        var creator = new Tag(Creator, $"{invocation?.Request:x}");
        if (invocation is not null) { table = table with { Settings = table.Settings.Add(creator) }; }

        var create = new CreateTable(call.Storable(table));
        TableReply reply = await call.Keyspace.Store.ChangeTableAsync(call, create).ConfigureAwait(false);
        if (reply.Status == ReplyStatus.TooMany)
        {
            throw new DynamoDbException(
                "LimitExceededException", $"A keyspace can have at most {TableDefinition.MaxTables} tables.");
        }

        if (reply.Status != ReplyStatus.Ok && reply.Table?.Settings.Contains(creator) != true)
        {
            throw new DynamoDbException("ResourceInUseException", $"Table already exists: {table.Name}");
        }

        new TableDescription(call, reply.Table!) { IsTransient = true }.Write("TableDescription");
    }

    /// <summary>Validates a request, and returns its table.</summary>
    public static TableDefinition Read(Parameters request, bool encrypts)
    {
        if (!request.Has("TableName"))
        {
            throw DynamoDbException.Validation(
                "The parameter 'TableName' is required but was not present in the request");
        }

        string name = request.TableName();
        var billing = new Billing(request);
        Parameters[] locals = ReadIndexes(request, "LocalSecondaryIndexes");
        Parameters[] globals = ReadIndexes(request, "GlobalSecondaryIndexes");
        ImmutableArray<Tag> tags = TableTags.Merge([], TableTags.Read(request, min: 0));
        var schema = new SchemaReader(request.Require("AttributeDefinitions"));
        var table = new TableDefinition(name, schema.ReadKey(request, isOfTable: true))
        {
            Indexes =
            [
                .. locals.Select(index => schema.ReadIndex(index, isGlobal: false)),
                .. globals.Select(index => schema.ReadIndex(index, isGlobal: true)),
            ],
            Throughput = billing.After(current: null),
            Tags = tags,
        };
        SchemaReader.CheckIndexes(table);
        schema.CheckAllUsed(table);
        Billing.CheckIndexes(table);
        table = Capacity.Read(request).ApplyTo(table);
        foreach (Parameters index in globals) { table = Capacity.Read(index).ApplyTo(table, index.Name("IndexName")!); }
        return new TableFeatures(request, encrypts).ApplyTo(table with { Counters = CountersOf(table) });
    }

    private static Parameters[] ReadIndexes(Parameters request, string name) =>
        request.Member(name, JsonValueKind.Array)?.GetArrayLength() == 0
            ? throw ValidationException.InvalidParameter($"List of {name} is empty")
            : request.Objects(name, 0, SchemaReader.MaxListLength);

    private static ImmutableArray<string> CountersOf(TableDefinition table)
    {
        string declared = TableTags.Find(table.Tags, TableTags.Counters) ?? "";
        ImmutableArray<string> names = [.. declared.Split(' ', StringSplitOptions.RemoveEmptyEntries).Distinct()];
        if (names.Length <= TableDefinition.MaxTags && !names.Any(table.Key.Contains)) { return names; }
        throw DynamoDbException.Validation($"The tag {TableTags.Counters} can name at most {TableDefinition.MaxTags} "
            + "attributes, and no attribute of the primary key.");
    }
}
