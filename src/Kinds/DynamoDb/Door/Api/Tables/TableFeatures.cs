using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>The optional features that CreateTable and UpdateTable share.</summary>
internal sealed class TableFeatures
{
    /// <summary>The name of the table class, as a parameter and as a stored setting.</summary>
    public const string TableClass = "TableClass";

    private readonly string? _class;
    private readonly bool? _isProtected;
    private readonly bool? _hasStream;
    private readonly string? _viewType;

    /// <summary>Reads them.</summary>
    public TableFeatures(Parameters request)
    {
        Parameters? stream = request.Object("StreamSpecification")?.Require("StreamEnabled");
        _hasStream = stream?.Bool("StreamEnabled");
        _viewType = stream?.Choice("StreamViewType", StreamNames.ViewTypes.AsSpan());
        _class = request.Choice(TableClass, "STANDARD", "STANDARD_INFREQUENT_ACCESS");
        _isProtected = request.Bool("DeletionProtectionEnabled");
        request.Check();
        if (_hasStream == true && _viewType is null)
        {
            throw ValidationException.InvalidParameter("StreamViewType is required when StreamEnabled is true");
        }

        // A client that asks for protection must not believe that it has got it.
        string? unsupported =
            request.Object("SSESpecification")?.Bool("Enabled") == true ? "SSESpecification. Encrypt the disks"
            : request.Has("ResourcePolicy") ? "ResourcePolicy. Use roles"
            : request.Has("ReplicaUpdates") ? "ReplicaUpdates. Create a keyspace with --regions"
            : null;
        if (unsupported is null) { return; }
        throw DynamoDbException.Validation($"Quorate does not support {unsupported} instead.");
    }

    /// <summary>Returns a new or an existing table with these features.</summary>
    public TableDefinition ApplyTo(TableDefinition table) => table with
    {
        IsProtected = _isProtected ?? table.IsProtected,
        Settings = _class is null ? table.Settings : TableTags.Merge(table.Settings, [new(TableClass, _class)]),
        Stream = (_hasStream, table.Stream) switch
        {
            (true, { IsEnabled: true }) =>
                throw DynamoDbException.Validation($"Table already has an enabled stream: TableName: {table.Name}"),
            (true, _) => new((StreamViewType)StreamNames.ViewTypes.IndexOf(_viewType!)),
            (false, { IsEnabled: true } stream) => stream with { IsEnabled = false },
            (false, _) when table.Id != 0 =>
                throw DynamoDbException.Validation($"Table has no stream to disable: TableName: {table.Name}"),
            _ => table.Stream,
        },
    };
}
