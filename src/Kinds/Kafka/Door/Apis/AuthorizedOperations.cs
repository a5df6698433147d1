using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using static Quorate.Kafka.Machine.Access.AclOperation;

namespace Quorate.Kafka.Door.Apis;

/// <summary>What a client may do to a resource, as one bit for each operation (KIP-430).</summary>
internal static class AuthorizedOperations
{
    /// <summary>The value for a client that did not ask, or whose request failed.</summary>
    public const int Omitted = int.MinValue;

    /// <summary>The operations on a topic.</summary>
    public static int OfTopic(KafkaCall call, IReadView view, string name) => Allowed(
        call, view, AclResource.Topic, name,
        Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs);

    /// <summary>The operations on a consumer group.</summary>
    public static int OfGroup(KafkaCall call, IReadView view, string name) =>
        Allowed(call, view, AclResource.Group, name, Read, Delete, Describe);

    /// <summary>The operations on the cluster; none for a client that may not describe it.</summary>
    public static int OfCluster(KafkaCall call, IReadView view) =>
        Allowed(call, view, AclResource.Cluster, Acl.Cluster, Describe) == 0 ? 0 : Allowed(
            call, view, AclResource.Cluster, Acl.Cluster,
            Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite);

    private static int Allowed(
        KafkaCall call, IReadView view, AclResource resource, string name, params ReadOnlySpan<AclOperation> operations)
    {
        int bits = 0;
        foreach (AclOperation operation in operations)
        {
            if (call.Session.Keyspace.Allows(view, operation, resource, name)) { bits |= 1 << (int)operation; }
        }

        return bits;
    }
}
