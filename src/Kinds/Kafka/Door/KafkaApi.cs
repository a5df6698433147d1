using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door;

/// <summary>One kind of request.</summary>
/// <param name="Key">Its number on the wire.</param>
/// <param name="Name">Kafka's name for it.</param>
/// <param name="Advertised">The first version that clients are told of: some ask whether single old ones are there before they use newer ones.</param>
/// <param name="Least">The first version that is served.</param>
/// <param name="Most">The last one.</param>
/// <param name="Flexible">The first version in the flexible form.</param>
/// <param name="Serve">Reads the request, then serves it and writes the answer behind its header.</param>
internal sealed record KafkaApi(short Key, string Name, short Advertised, short Least, short Most, short Flexible, Func<KafkaCall, ValueTask> Serve)
{
    /// <summary>All that is served. To add one: a class in <c>Apis</c>, and a line here.</summary>
    public static readonly ImmutableArray<KafkaApi> All =
    [
        new(ProduceApi.Key, "Produce", 0, 3, 11, 9, ProduceApi.ServeAsync) { MayOverlap = true },
        new(FetchApi.Key, "Fetch", 4, 4, 17, 12, FetchApi.ServeAsync) { Waits = true, Needs = AclOperation.Read },
        new(2, "ListOffsets", 1, 1, 10, 6, ListOffsetsApi.ServeAsync),
        new(3, "Metadata", 0, 0, 13, 9, MetadataApi.ServeAsync),
        new(8, "OffsetCommit", 2, 2, 9, 8, OffsetCommitApi.ServeAsync),
        new(9, "OffsetFetch", 1, 1, 9, 6, OffsetFetchApi.ServeAsync),
        new(10, "FindCoordinator", 0, 0, 6, 3, FindCoordinatorApi.ServeAsync),
        new(11, "JoinGroup", 0, 0, 9, 6, JoinGroupApi.ServeAsync) { Waits = true },
        new(12, "Heartbeat", 0, 0, 4, 4, HeartbeatApi.ServeAsync),
        new(13, "LeaveGroup", 0, 0, 5, 4, LeaveGroupApi.ServeAsync),
        new(14, "SyncGroup", 0, 0, 5, 4, SyncGroupApi.ServeAsync) { Waits = true },
        new(15, "DescribeGroups", 0, 0, 6, 5, DescribeGroupsApi.ServeAsync),
        new(16, "ListGroups", 0, 0, 5, 3, ListGroupsApi.ServeAsync),
        new(17, "SaslHandshake", 0, 0, 1, 2, SaslHandshakeApi.ServeAsync) { IsForStrangers = true },
        new(ApiVersionsApi.Key, "ApiVersions", 0, 0, 4, 3, ApiVersionsApi.ServeAsync) { IsForStrangers = true },
        new(19, "CreateTopics", 0, 0, 7, 5, CreateTopicsApi.ServeAsync) { Needs = AclOperation.Create },
        new(20, "DeleteTopics", 0, 0, 6, 4, DeleteTopicsApi.ServeAsync),
        new(21, "DeleteRecords", 0, 0, 2, 2, DeleteRecordsApi.ServeAsync),
        new(22, "InitProducerId", 0, 0, 5, 2, InitProducerIdApi.ServeAsync),
        new(23, "OffsetForLeaderEpoch", 0, 0, 4, 4, OffsetForLeaderEpochApi.ServeAsync),
        new(24, "AddPartitionsToTxn", 0, 0, 3, 3, AddPartitionsToTxnApi.ServeAsync),
        new(25, "AddOffsetsToTxn", 0, 0, 4, 3, AddOffsetsToTxnApi.ServeAsync),
        new(26, "EndTxn", 0, 0, 4, 3, EndTxnApi.ServeAsync),
        new(27, "WriteTxnMarkers", 0, 0, 1, 1, WriteTxnMarkersApi.ServeAsync),
        new(28, "TxnOffsetCommit", 0, 0, 4, 3, TxnOffsetCommitApi.ServeAsync),
        new(29, "DescribeAcls", 0, 0, 3, 2, AclsApi.DescribeAsync),
        new(30, "CreateAcls", 0, 0, 3, 2, AclsApi.CreateAsync),
        new(31, "DeleteAcls", 0, 0, 3, 2, AclsApi.DeleteAsync),
        new(32, "DescribeConfigs", 0, 0, 4, 4, DescribeConfigsApi.ServeAsync) { Needs = AclOperation.DescribeConfigs },
        new(33, "AlterConfigs", 0, 0, 2, 2, AlterConfigsApi.ServeAsync) { Needs = AclOperation.AlterConfigs },
        new(34, "AlterReplicaLogDirs", 0, 0, 2, 2, LogDirsApi.AlterAsync) { Needs = AclOperation.Alter },
        new(35, "DescribeLogDirs", 0, 0, 4, 2, LogDirsApi.DescribeAsync),
        new(SaslAuthenticateApi.Key, "SaslAuthenticate", 0, 0, 2, 2, SaslAuthenticateApi.ServeAsync) { IsForStrangers = true },
        new(37, "CreatePartitions", 0, 0, 3, 2, CreatePartitionsApi.ServeAsync) { Needs = AclOperation.Alter },
        new(42, "DeleteGroups", 0, 0, 2, 2, DeleteGroupsApi.ServeAsync),
        new(43, "ElectLeaders", 0, 0, 2, 2, ElectLeadersApi.ServeAsync) { Needs = AclOperation.Alter },
        new(44, "IncrementalAlterConfigs", 0, 0, 1, 1, AlterConfigsApi.ServeIncrementalAsync) { Needs = AclOperation.AlterConfigs },
        new(45, "AlterPartitionReassignments", 0, 0, 0, 0, ReassignmentsApi.AlterAsync) { Needs = AclOperation.Alter },
        new(46, "ListPartitionReassignments", 0, 0, 0, 0, ReassignmentsApi.ListAsync),
        new(47, "OffsetDelete", 0, 0, 0, short.MaxValue, OffsetDeleteApi.ServeAsync),
        new(48, "DescribeClientQuotas", 0, 0, 1, 1, ClientQuotasApi.DescribeAsync)
            { Needs = AclOperation.DescribeConfigs },
        new(49, "AlterClientQuotas", 0, 0, 1, 1, ClientQuotasApi.AlterAsync) { Needs = AclOperation.AlterConfigs },
        new(50, "DescribeUserScramCredentials", 0, 0, 0, 0, ScramUsersApi.DescribeAsync),
        new(51, "AlterUserScramCredentials", 0, 0, 0, 0, ScramUsersApi.AlterAsync),
        new(55, "DescribeQuorum", 0, 0, 2, 0, DescribeQuorumApi.ServeAsync),
        new(60, "DescribeCluster", 0, 0, 2, 0, DescribeClusterApi.ServeAsync),
        new(61, "DescribeProducers", 0, 0, 0, 0, DescribeProducersApi.ServeAsync) { Needs = AclOperation.Read },
        new(65, "DescribeTransactions", 0, 0, 0, 0, DescribeTransactionsApi.ServeAsync),
        new(66, "ListTransactions", 0, 0, 1, 0, ListTransactionsApi.ServeAsync),
        new(68, "ConsumerGroupHeartbeat", 0, 0, 1, 0, ConsumerGroupHeartbeatApi.ServeAsync)
        {
            Level = FeatureLevel.Kafka4,
        },
        new(69, "ConsumerGroupDescribe", 0, 0, 1, 0, ConsumerGroupDescribeApi.ServeAsync),
        new(75, "DescribeTopicPartitions", 0, 0, 0, 0, DescribeTopicPartitionsApi.ServeAsync),

        // Quorate's own request is never advertised, because some clients fail on an API key that they do not know.
        new(ImportRecordsApi.Key, "ImportRecords", 0, 0, 0, 1, ImportRecordsApi.ServeAsync) { Level = int.MaxValue },
    ];

    /// <summary>A token of a login that comes without a header.</summary>
    public static readonly KafkaApi BareToken = All.First(static api => api.Key == SaslAuthenticateApi.Key) with { Flexible = short.MaxValue, Serve = SaslAuthenticateApi.ServeBareAsync };

    /// <summary>
    /// What the client must be allowed to do to the topics and groups that he names, where a view is read for him: see <see cref="KafkaCall.May"/>. Commands are judged where they
    /// are applied.
    /// </summary>
    public AclOperation Needs { get; init; } = AclOperation.Describe;

    /// <summary>The feature level from which ApiVersions lists it. Default: every level.</summary>
    public int Level { get; init; }

    /// <summary>True if the next request may be begun before this one has its answer; the answers come in order.</summary>
    public bool MayOverlap { get; init; }

    /// <summary>True if it waits for what others do: it is told when the next request has come, which must not wait as long.</summary>
    public bool Waits { get; init; }

    /// <summary>True if it is served before the client has logged in.</summary>
    public bool IsForStrangers { get; init; }

    /// <summary>True if an error can be told to who asks in a version that is not served: of ApiVersions, by which clients find out, and of the old Produce that is advertised.</summary>
    public bool AnswersUnknownVersions(short version) => Key == ApiVersionsApi.Key || (Key == ProduceApi.Key && version >= Advertised && version < Least);

    /// <summary>The kind with a number; null if it is not served.</summary>
    public static KafkaApi? Find(short key) => ByKey.GetValueOrDefault(key);

    private static readonly Dictionary<short, KafkaApi> ByKey = All.ToDictionary(static api => api.Key);
}
