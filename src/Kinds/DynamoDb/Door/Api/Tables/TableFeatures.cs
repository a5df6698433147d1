using System.Collections.Immutable;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>The optional features that CreateTable and UpdateTable share.</summary>
internal sealed class TableFeatures
{
    /// <summary>The name of the table class, as a parameter and as a stored setting.</summary>
    public const string TableClass = "TableClass";

    /// <summary>The stored setting of a table for which the client has enabled encryption.</summary>
    public const string Encryption = "SSESpecification";

    private const string UseRegions = "Create a keyspace with --regions instead.";
    private const string OmitIt = "Omit the parameter.";

    private static readonly (string Name, string Advice)[] Refused =
    [
        ("ResourcePolicy", "Use roles instead."), ("ReplicaUpdates", UseRegions),
        ("MultiRegionConsistency", UseRegions), ("GlobalTableWitnessUpdates", UseRegions),
        ("GlobalTableSourceArn", UseRegions), ("GlobalTableSettingsReplicationMode", UseRegions),
        ("VectorIndexes", OmitIt), ("VectorIndexUpdates", OmitIt),
    ];

    private readonly string? _class;
    private readonly bool? _isProtected;
    private readonly bool? _isEncrypted;
    private readonly bool? _hasStream;
    private readonly string? _viewType;

    /// <summary>Reads them.</summary>
    /// <param name="request">The request.</param>
    /// <param name="encrypts">True if the cluster requires encryption at rest.</param>
    public TableFeatures(Parameters request, bool encrypts)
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

        // A client must not believe that it has got a feature that Quorate lacks.
        Parameters? encryption = request.Object(Encryption);
        string? type = encryption?.Choice("SSEType", "AES256", "KMS");
        _isEncrypted = encryption?.Bool("Enabled") ?? (type is null ? null : true);
        request.Check();
        if (type == "KMS" || encryption?.Has("KMSMasterKeyId") == true)
        {
            throw Unsupported($"KMS in {Encryption}", "Omit SSEType and KMSMasterKeyId.");
        }

        if (!encrypts && (_isEncrypted == true || type is not null))
        {
            throw Unsupported($"{Encryption} unless all members encrypt at rest", OmitIt);
        }

        foreach ((string name, string advice) in Refused)
        {
            if (request.Has(name)) { throw Unsupported(name, advice); }
        }
    }

    /// <summary>Returns a new or an existing table with these features.</summary>
    public TableDefinition ApplyTo(TableDefinition table) => table with
    {
        IsProtected = _isProtected ?? table.IsProtected,
        Settings = SettingsAfter(table.Settings),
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

    private ImmutableArray<Tag> SettingsAfter(ImmutableArray<Tag> settings)
    {
        if (_class is not null) { settings = TableTags.Merge(settings, [new(TableClass, _class)]); }
        return _isEncrypted switch
        {
            true => TableTags.Merge(settings, [new(Encryption, "AES256")]),
            false => settings.RemoveAll(static setting => setting.Key == Encryption),
            null => settings,
        };
    }

    private static DynamoDbException Unsupported(string name, string advice) =>
        DynamoDbException.Validation($"Quorate does not support {name}. {advice}");
}
