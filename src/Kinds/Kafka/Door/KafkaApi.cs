using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door;

/// <summary>One kind of request.</summary>
/// <param name="Key">Its number on the wire.</param>
/// <param name="Name">Kafka's name for it.</param>
/// <param name="Audit">Its class in the audit log.</param>
/// <param name="Advertised">The first version that clients are told of: some ask whether single old ones are there before they use newer ones.</param>
/// <param name="Least">The first version that is served.</param>
/// <param name="Most">The last one.</param>
/// <param name="Flexible">The first version in the flexible form.</param>
/// <param name="Serve">Reads the request, then serves it and writes the answer behind its header.</param>
internal sealed record KafkaApi(
    short Key, string Name, AuditClass Audit, short Advertised, short Least, short Most, short Flexible,
    Func<KafkaCall, ValueTask> Serve)
{
    /// <summary>All that is served. To add one: a class in <c>Apis</c>, and a line here.</summary>
    public static readonly ImmutableArray<KafkaApi> All =
    [
        new(ProduceApi.Key, "Produce", AuditClass.Write, 0, 3, 11, 9, ProduceApi.ServeAsync) { MayOverlap = true },
        new(FetchApi.Key, "Fetch", AuditClass.Read, 4, 4, 17, 12, FetchApi.ServeAsync)
            { Waits = true, Needs = AclOperation.Read },
        new(2, "ListOffsets", AuditClass.Read, 1, 1, 10, 6, ListOffsetsApi.ServeAsync),
        new(3, "Metadata", AuditClass.Session, 0, 0, 13, 9, MetadataApi.ServeAsync),
        new(8, "OffsetCommit", AuditClass.Write, 2, 2, 9, 8, OffsetCommitApi.ServeAsync),
        new(9, "OffsetFetch", AuditClass.Read, 1, 1, 9, 6, OffsetFetchApi.ServeAsync),
        new(10, "FindCoordinator", AuditClass.Session, 0, 0, 6, 3, FindCoordinatorApi.ServeAsync),
        new(11, "JoinGroup", AuditClass.Session, 0, 0, 9, 6, JoinGroupApi.ServeAsync) { Waits = true },
        new(12, "Heartbeat", AuditClass.Session, 0, 0, 4, 4, HeartbeatApi.ServeAsync),
        new(13, "LeaveGroup", AuditClass.Session, 0, 0, 5, 4, LeaveGroupApi.ServeAsync),
        new(14, "SyncGroup", AuditClass.Session, 0, 0, 5, 4, SyncGroupApi.ServeAsync) { Waits = true },
        new(15, "DescribeGroups", AuditClass.Session, 0, 0, 6, 5, DescribeGroupsApi.ServeAsync),
        new(16, "ListGroups", AuditClass.Session, 0, 0, 5, 3, ListGroupsApi.ServeAsync),
        new(17, "SaslHandshake", AuditClass.Session, 0, 0, 1, 2, SaslHandshakeApi.ServeAsync) { IsForStrangers = true },
        new(ApiVersionsApi.Key, "ApiVersions", AuditClass.Session, 0, 0, 4, 3, ApiVersionsApi.ServeAsync)
            { IsForStrangers = true },
        new(19, "CreateTopics", AuditClass.Admin, 0, 0, 7, 5, CreateTopicsApi.ServeAsync)
            { Needs = AclOperation.Create },
        new(20, "DeleteTopics", AuditClass.Admin, 0, 0, 6, 4, DeleteTopicsApi.ServeAsync),
        new(21, "DeleteRecords", AuditClass.Admin, 0, 0, 2, 2, DeleteRecordsApi.ServeAsync),
        new(22, "InitProducerId", AuditClass.Session, 0, 0, 5, 2, InitProducerIdApi.ServeAsync),
        new(23, "OffsetForLeaderEpoch", AuditClass.Session, 0, 0, 4, 4, OffsetForLeaderEpochApi.ServeAsync),
        new(24, "AddPartitionsToTxn", AuditClass.Session, 0, 0, 3, 3, AddPartitionsToTxnApi.ServeAsync),
        new(25, "AddOffsetsToTxn", AuditClass.Session, 0, 0, 4, 3, AddOffsetsToTxnApi.ServeAsync),
        new(26, "EndTxn", AuditClass.Write, 0, 0, 4, 3, EndTxnApi.ServeAsync),
        new(27, "WriteTxnMarkers", AuditClass.Admin, 0, 0, 1, 1, WriteTxnMarkersApi.ServeAsync),
        new(28, "TxnOffsetCommit", AuditClass.Write, 0, 0, 4, 3, TxnOffsetCommitApi.ServeAsync),
        new(29, "DescribeAcls", AuditClass.Session, 0, 0, 3, 2, AclsApi.DescribeAsync),
        new(30, "CreateAcls", AuditClass.Admin, 0, 0, 3, 2, AclsApi.CreateAsync),
        new(31, "DeleteAcls", AuditClass.Admin, 0, 0, 3, 2, AclsApi.DeleteAsync),
        new(32, "DescribeConfigs", AuditClass.Session, 0, 0, 4, 4, DescribeConfigsApi.ServeAsync)
            { Needs = AclOperation.DescribeConfigs },
        new(33, "AlterConfigs", AuditClass.Admin, 0, 0, 2, 2, AlterConfigsApi.ServeAsync)
            { Needs = AclOperation.AlterConfigs },
        new(34, "AlterReplicaLogDirs", AuditClass.Admin, 0, 0, 2, 2, LogDirsApi.AlterAsync)
            { Needs = AclOperation.Alter },
        new(35, "DescribeLogDirs", AuditClass.Session, 0, 0, 4, 2, LogDirsApi.DescribeAsync),
        new(SaslAuthenticateApi.Key, "SaslAuthenticate", AuditClass.Session, 0, 0, 2, 2, SaslAuthenticateApi.ServeAsync)
            { IsForStrangers = true },
        new(37, "CreatePartitions", AuditClass.Admin, 0, 0, 3, 2, CreatePartitionsApi.ServeAsync)
            { Needs = AclOperation.Alter },
        new(42, "DeleteGroups", AuditClass.Admin, 0, 0, 2, 2, DeleteGroupsApi.ServeAsync),
        new(43, "ElectLeaders", AuditClass.Admin, 0, 0, 2, 2, ElectLeadersApi.ServeAsync)
            { Needs = AclOperation.Alter },
        new(44, "IncrementalAlterConfigs", AuditClass.Admin, 0, 0, 1, 1, AlterConfigsApi.ServeIncrementalAsync)
            { Needs = AclOperation.AlterConfigs },
        new(45, "AlterPartitionReassignments", AuditClass.Admin, 0, 0, 0, 0, ReassignmentsApi.AlterAsync)
            { Needs = AclOperation.Alter },
        new(46, "ListPartitionReassignments", AuditClass.Session, 0, 0, 0, 0, ReassignmentsApi.ListAsync),
        new(47, "OffsetDelete", AuditClass.Admin, 0, 0, 0, short.MaxValue, OffsetDeleteApi.ServeAsync),
        new(48, "DescribeClientQuotas", AuditClass.Session, 0, 0, 1, 1, ClientQuotasApi.DescribeAsync)
            { Needs = AclOperation.DescribeConfigs },
        new(49, "AlterClientQuotas", AuditClass.Admin, 0, 0, 1, 1, ClientQuotasApi.AlterAsync)
            { Needs = AclOperation.AlterConfigs },
        new(50, "DescribeUserScramCredentials", AuditClass.Session, 0, 0, 0, 0, ScramUsersApi.DescribeAsync),
        new(51, "AlterUserScramCredentials", AuditClass.Admin, 0, 0, 0, 0, ScramUsersApi.AlterAsync),
        new(55, "DescribeQuorum", AuditClass.Session, 0, 0, 2, 0, DescribeQuorumApi.ServeAsync),
        new(60, "DescribeCluster", AuditClass.Session, 0, 0, 2, 0, DescribeClusterApi.ServeAsync),
        new(61, "DescribeProducers", AuditClass.Session, 0, 0, 0, 0, DescribeProducersApi.ServeAsync)
            { Needs = AclOperation.Read },
        new(65, "DescribeTransactions", AuditClass.Session, 0, 0, 0, 0, DescribeTransactionsApi.ServeAsync),
        new(66, "ListTransactions", AuditClass.Session, 0, 0, 1, 0, ListTransactionsApi.ServeAsync),
        new(68, "ConsumerGroupHeartbeat", AuditClass.Session, 0, 0, 1, 0, ConsumerGroupHeartbeatApi.ServeAsync)
        {
            Level = FeatureLevel.Kafka4,
        },
        new(69, "ConsumerGroupDescribe", AuditClass.Session, 0, 0, 1, 0, ConsumerGroupDescribeApi.ServeAsync),
        new(75, "DescribeTopicPartitions", AuditClass.Session, 0, 0, 0, 0, DescribeTopicPartitionsApi.ServeAsync),

        // Quorate's own request is never advertised, because some clients fail on an API key that they do not know.
        new(ImportRecordsApi.Key, "ImportRecords", AuditClass.Write, 0, 0, 0, 1, ImportRecordsApi.ServeAsync)
            { Level = int.MaxValue },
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
