namespace Quorate.Kafka.Machine.Access;

/// <summary>What rights are about. All these numbers are Kafka's.</summary>
public enum AclResource : byte
{
    /// <summary>In a filter: whatever it is.</summary>
    Any = 1,

    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>A group of consumers.</summary>
    Group = 3,

    /// <summary>The cluster, which is called <see cref="Acl.Cluster"/>.</summary>
    Cluster = 4,

    /// <summary>A transactional id.</summary>
    TransactionalId = 5,
}

/// <summary>How a name in an ACL is meant.</summary>
public enum AclPattern : byte
{
    /// <summary>In a filter: however it is meant.</summary>
    Any = 1,

    /// <summary>In a filter: whatever holds for a resource of that name.</summary>
    Match = 2,

    /// <summary>The resource of that name; <c>*</c> is all.</summary>
    Literal = 3,

    /// <summary>All whose names begin so.</summary>
    Prefixed = 4,
}

/// <summary>What somebody does to a resource.</summary>
public enum AclOperation : byte
{
    /// <summary>In a filter: whatever it is.</summary>
    Any = 1,

    /// <summary>Everything.</summary>
    All = 2,

    /// <summary>To consume; of a group: to belong to it.</summary>
    Read = 3,

    /// <summary>To produce.</summary>
    Write = 4,

    /// <summary>To make it.</summary>
    Create = 5,

    /// <summary>To delete it, or records of it.</summary>
    Delete = 6,

    /// <summary>To change it; of the cluster: its ACLs.</summary>
    Alter = 7,

    /// <summary>To know that it is there, and how far it is.</summary>
    Describe = 8,

    /// <summary>What brokers do among each other.</summary>
    ClusterAction = 9,

    /// <summary>To read its settings.</summary>
    DescribeConfigs = 10,

    /// <summary>To change its settings.</summary>
    AlterConfigs = 11,

    /// <summary>To number one's batches; in newer versions, whoever may write may that too.</summary>
    IdempotentWrite = 12,
}

/// <summary>What an ACL does.</summary>
public enum AclPermission : byte
{
    /// <summary>In a filter: either.</summary>
    Any = 1,

    /// <summary>It forbids, whatever others allow.</summary>
    Deny = 2,

    /// <summary>It allows.</summary>
    Allow = 3,
}
