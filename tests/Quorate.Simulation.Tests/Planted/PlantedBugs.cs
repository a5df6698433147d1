using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

/// <summary>All planted bugs.</summary>
internal static partial class PlantedBugs
{
    private const string CliTests = "Quorate.Cli.Tests";
    private const string DynamoDbTests = "Quorate.DynamoDb.Tests";
    private const string EngineTests = "Quorate.Engine.Tests";
    private const string EtcdTests = "Quorate.Etcd.Tests";
    private const string KafkaTests = "Quorate.Kafka.Tests";
    private const string RedisTests = "Quorate.Redis.Tests";
    private const string ServerTests = "Quorate.Server.Tests";

    /// <summary>By part of the product.</summary>
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        .. InDurability, .. InElections, .. InRecall, .. InReplication, .. InReads, .. InMembership,
        .. InCommands, .. InReplicaReads, .. InLevels, .. InSnapshots, .. InWal, .. InEngine, .. InMachine, .. InLeaseClock, .. InLeases,
        .. InWatches, .. InChanges, .. InMembers, .. InPlacements, .. InSplits, .. InUsers, .. InRedis, .. InKafka, .. InOrder, .. InKafkaGroups, .. InRouting,
        .. InReadiness, .. InRecovery, .. InBackups, .. InS3, .. InTransactions, .. InTables, .. InSites,
        .. InQueues, .. InLoops, .. InEncryption,
    ];
}
