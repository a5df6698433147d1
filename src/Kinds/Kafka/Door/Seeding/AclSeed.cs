using Quorate.Doors.Seeding;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door.Seeding;

/// <summary>Reads the Kafka ACLs of a seed file. An entry has the options of kafka-acls.sh.</summary>
internal static class AclSeed
{
    public static void Read(SeedNode section, KeyspaceSeed seed) => seed.Each(section.List("acls"), entry =>
    {
        (AclResource resource, string name) =
            (entry["topic"], entry["group"], entry["transactionalId"], entry["cluster"]?.Flag == true) switch
            {
                ({ } topic, null, null, false) => (AclResource.Topic, topic.Text),
                (null, { } group, null, false) => (AclResource.Group, group.Text),
                (null, null, { } id, false) => (AclResource.TransactionalId, id.Text),
                (null, null, null, true) => (AclResource.Cluster, Acl.Cluster),
                _ => throw entry.Error("an ACL needs one of 'topic', 'group', 'transactionalId' and 'cluster: true'"),
            };
        if (entry.List("operations").Count == 0) { throw entry.Error("an ACL needs at least one operation"); }
        foreach (SeedNode operation in entry.List("operations"))
        {
            var acl = new Acl(
                resource, entry["prefixed"]?.Flag == true ? AclPattern.Prefixed : AclPattern.Literal, name,
                entry["principal"]!.Text, entry["host"]?.Text ?? Acl.Anything, Enum.Parse<AclOperation>(operation.Text),
                entry["deny"]?.Flag == true ? AclPermission.Deny : AclPermission.Allow);
            seed.Add(acl.Objection() is { } reason ? throw entry.Error(reason) : Declare(entry, acl));
        }
    });

    private static SeedStep Declare(SeedNode entry, Acl acl)
    {
        var creation = new CreateAclsRequest.Creation
        {
            ResourceType = (sbyte)acl.Resource,
            ResourceName = acl.Name,
            PatternType = (sbyte)acl.Pattern,
            Principal = acl.Principal,
            Host = acl.Host,
            Operation = (sbyte)acl.Operation,
            Permission = (sbyte)acl.Permission,
        };
        var filter = new DescribeAclsRequest
        {
            ResourceType = creation.ResourceType,
            ResourceName = acl.Name,
            PatternType = creation.PatternType,
            Principal = acl.Principal,
            Host = acl.Host,
            Operation = creation.Operation,
            Permission = creation.Permission,
        };
        string name =
            $"{acl.Permission} {acl.Principal} at {acl.Host} {acl.Operation} {acl.Pattern} {acl.Resource} {acl.Name}";
        return new(entry, "ACL", name)
        {
            FollowsData = true, // It could deny the seed's own requests.
            Inspect = link => link.AskAsync(client => client.AskAsync(filter, 1, StateOf, link.Stop)),
            Create = link => link.AskAsync(client =>
                client.AskAsync(new CreateAclsRequest { Creations = [creation] }, 1, Confirm, link.Stop)),
        };
    }

    private static SeedState StateOf(DescribeAclsResponse response)
    {
        KafkaClient.Demand(response.Error, "the cluster", response.ErrorMessage);
        return SeedState.Of(response.Resources.Count > 0);
    }

    private static bool Confirm(CreateAclsResponse response)
    {
        KafkaClient.Demand(response.Results[0].Error, "the cluster", response.Results[0].ErrorMessage);
        return true;
    }
}
