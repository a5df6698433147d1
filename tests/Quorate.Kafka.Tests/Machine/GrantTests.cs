using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Which of Kafka's operations the grants of the cluster's users allow.</summary>
public sealed class GrantTests
{
    private const string Everything = "Read Write Create Delete Alter Describe DescribeConfigs AlterConfigs";

    [Theory]
    [InlineData("read", AclResource.Topic, "Read Describe DescribeConfigs")]
    [InlineData("write", AclResource.Topic, "Write Describe DescribeConfigs")]
    [InlineData("manage", AclResource.Topic, "Create Delete Alter Describe DescribeConfigs AlterConfigs")]
    [InlineData("read,write", AclResource.Topic, "Read Write Describe DescribeConfigs")]
    [InlineData("readwrite", AclResource.Topic, Everything)]
    [InlineData("read", AclResource.Group, "Read Describe DescribeConfigs")]
    [InlineData("write", AclResource.Group, "Write")]
    [InlineData("manage", AclResource.Group, "Create Delete Alter Describe DescribeConfigs AlterConfigs")]
    [InlineData("read,manage", AclResource.Topic, "Read Create Delete Alter Describe DescribeConfigs AlterConfigs")]
    [InlineData("readwrite", AclResource.Group, Everything)]
    [InlineData("write", AclResource.TransactionalId, "Write Describe DescribeConfigs")]
    [InlineData("manage", AclResource.Cluster, "DescribeConfigs")]
    public void A_right_allows_its_operations(string right, AclResource resource, string allowed)
    {
        var grant = new KeyspaceGrant("kafka", KeyspaceRights.Parse(right), "");
        Assert.Equal(
            allowed.Split(' '),
            Everything.Split(' ').Where(name => Allows(grant, Enum.Parse<AclOperation>(name), resource, "orders")));
    }

    [Theory]
    [InlineData("orders", AclResource.Topic, "orders", true)]
    [InlineData("orders", AclResource.Topic, "orders-secret", false)]
    [InlineData("orders", AclResource.Group, "orders", false)]
    [InlineData("topic/orders", AclResource.Topic, "orders", true)]
    [InlineData("group/orders", AclResource.Group, "orders", true)]
    [InlineData("group/orders", AclResource.Group, "group/orders", false)]
    [InlineData("group/orders", AclResource.Topic, "orders", false)]
    [InlineData("transactional-id/a", AclResource.TransactionalId, "a", true)]
    [InlineData("changes.default", AclResource.Topic, "changes.default", true)]
    [InlineData("cluster", AclResource.Cluster, "kafka-cluster", false)]
    public void An_exact_name_covers_one_resource(string granted, AclResource resource, string name, bool isCovered)
    {
        var grant = new KeyspaceGrant("kafka", KeyspaceRight.ReadWrite, granted) { IsExact = true };
        Assert.Equal(isCovered, Allows(grant, AclOperation.DescribeConfigs, resource, name));
    }

    private static bool Allows(KeyspaceGrant grant, AclOperation operation, AclResource resource, string name) =>
        AccessBook.IsGranted(
            new(new ClusterUser("app", default, default, [grant]).AsUser, [], grant), operation, resource, name);
}
