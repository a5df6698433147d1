using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.DynamoDb.Door.Connections;
using Quorate.DynamoDb.Door.Shards;
using Quorate.DynamoDb.Door.Sites;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door;

/// <summary>What the clients of one keyspace share on this member. Thread-safe.</summary>
/// <param name="node">The node.</param>
/// <param name="name">The keyspace's name. It need not exist yet.</param>
/// <param name="scheduler">The threads and the clock. Null means those of a real node.</param>
internal sealed class TableKeyspace(INodeClient node, string name, DoorScheduler? scheduler = null)
    : KeyspaceHandle(new(node, DynamoDbKind.Machine.Name), name, DynamoDbKind.Machine.Id, scheduler)
{
    private ulong _requests = (scheduler ?? DoorScheduler.Of(node)).NextRandom();
    private SiteStore? _siteStore;

    /// <summary>The host names that unencrypted requests may use. Empty, or with <c>*</c>, it allows all.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The tables and their items.</summary>
    public ITableStore Store =>
        Current?.HasSites == true ? _siteStore ??= new(this) : field ??= new ShardedStore(this);

    /// <summary>Reaches the sites of an available keyspace.</summary>
    public SiteClient Sites => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;

    /// <summary>The definitions of the tables.</summary>
    public TableCatalogue Tables => field ??= new(this);

    /// <summary>Sends the commands and reads of tables to shards and sites.</summary>
    public TableShards Shards => field ??= new(this);

    /// <summary>Delivers the changes of global indexes between shards.</summary>
    public IndexDelivery Indexes => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;

    /// <summary>Counts the items of tables and indexes.</summary>
    public TableSizes Sizes => field ??= new(this);

    /// <summary>Explains why writes are refused at the quota.</summary>
    public QuotaAdvice Quota => field ??= new(this);

    /// <summary>Commits the transactions of a sharded keyspace.</summary>
    public TransactionDriver Driver { get; } = new(node, scheduler ?? DoorScheduler.Of(node));

    /// <summary>Counts the requests.</summary>
    public CallMeters Meters { get; } = new();

    /// <summary>Compares the passwords that the console sends.</summary>
    public Passwords Passwords => field ??= new(PasswordForm.Hash);

    /// <summary>Keeps long reads from using all processors.</summary>
    public ScanScheduler Scans { get; } = new();

    /// <summary>The keyspace in the cluster's map, or null if it does not exist or is of another kind.</summary>
    public Keyspace? Current => Lookup(out _);

    /// <inheritdoc/>
    public override ShardId? Find() => Current?.Shard;

    /// <summary>Returns <see cref="Current"/>, or throws an error that tells the operator what to do.</summary>
    public Keyspace Require() => Lookup(out bool exists) ?? throw DynamoDbException.Of(
        RequestOutcome.NoShard,
        IsRestoring ? $"The keyspace {Name} is being restored."
        : exists ? $"The keyspace {Name} is not a DynamoDB keyspace. Assign another one with --keyspace-listen."
        : Node.IsCatchingUp || Node.IsJoining ? "This member is still starting. Try again, or try another member."
        : $"The keyspace {Name} does not exist yet. Create it with: quorate keyspace create {Name} --kind dynamodb");

    /// <summary>Returns the id of the next request.</summary>
    public string NewRequestId() => $"{Interlocked.Increment(ref _requests):X16}";
}
