using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Door;

/// <summary>One request and its response, as a handler sees them.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="json">Writes the response.</param>
/// <param name="memory">The connection's memory.</param>
internal sealed class TableCall(TableKeyspace keyspace, Utf8JsonWriter json, MemoryClient memory)
    : AwsCall(keyspace.Scheduler, keyspace.NewRequestId(), memory)
{
    private List<string>? _tables;

    /// <summary>The keyspace.</summary>
    public TableKeyspace Keyspace => keyspace;

    /// <summary>Writes the properties of the response, whose object the connection opens and closes.</summary>
    public Utf8JsonWriter Json => json;

    /// <summary>The definitions that it has taken from the local replica, which may be outdated.</summary>
    public ImmutableArray<TableDefinition> AssumedTables { get; set; } = [];

    /// <summary>The id that an SDK sends with every attempt of one call, or null.</summary>
    public string? InvocationId => Header("amz-sdk-invocation-id");

    /// <summary>Returns the consistency level of a read in a consistent keyspace.</summary>
    /// <param name="isConsistent">The parameter <c>ConsistentRead</c>.</param>
    public ReadLevel LevelOf(bool isConsistent) =>
        isConsistent ? ReadLevel.Linearizable
        : Header("quorate-read") is not { } text ? ReadLevel.Linearizable
        : ReadLevelText.TryParse(text, out ReadLevel level) ? level
        : throw DynamoDbException.Validation($"The header quorate-read must be {ReadLevelText.Forms}.");

    /// <summary>True if the caller may list and describe a table.</summary>
    public bool MaySee(string table) => HasAny(Privileges.All, table);

    /// <summary>Throws unless the caller may read a table's items and its stream.</summary>
    public void RequireRead(string table) => Require(HasAny(Privileges.Read, table), "read", table);

    /// <summary>Throws unless the caller may write a table's items.</summary>
    public void RequireWrite(string table) => Require(HasAny(Privileges.Write, table), "write", table);

    /// <summary>Throws unless the caller may create, change or delete a table.</summary>
    public void RequireManage(string table) => Require(HasAny(Privileges.Manage, table), "manage", table);

    /// <summary>Throws unless <see cref="MaySee"/>.</summary>
    public void RequireSee(string table) => Require(MaySee(table), "describe", table);

    /// <inheritdoc/>
    protected override ImmutableArray<LogField> AuditDetails(bool hasChanged) =>
    [
        .. (_tables ?? [Subject]).Where(static one => one.Length > 0).Select(static one => new LogField("table", one)),
        .. AuditTerms.Pick(
            hasChanged ? Request : default,
            "TimeToLiveSpecification", "StreamSpecification", "DeletionProtectionEnabled",
            "GlobalSecondaryIndexUpdates"),
    ];

    private bool HasAny(Privileges privileges, string table) =>
        Caller.IsOpen || Caller.Access?.HasAny(privileges, Encoding.UTF8.GetBytes(table), []) == true;

    private void Require(bool isAllowed, string verb, string table)
    {
        Subject = table;
        if (keyspace.Audit.RecordsData(keyspace.Name) && !(_tables ??= []).Contains(table)) { _tables.Add(table); }
        if (isAllowed) { return; }
        throw new DynamoDbException(
            AwsException.AccessDenied, $"User: {Caller.Name} is not authorized to {verb} the table {table}");
    }
}
