using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Shows, adds and deletes ACLs. They can be made before users are asked for.</summary>
internal static class AclsApi
{
    /// <summary>Serves DescribeAcls.</summary>
    public static async ValueTask DescribeAsync(KafkaCall call)
    {
        AclFilter filter = FilterOf(call.Read<DescribeAclsRequest>());
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        StreamError error = Administration.ClusterError(call, view);
        List<Acl> found = error == StreamError.None ? AccessQueries.Acls(view!).FindAll(filter.Finds) : [];
        var resources = found.GroupBy(static acl => (acl.Resource, acl.Pattern, acl.Name)).ToList();
        call.Reply(new DescribeAclsResponse
        {
            Error = error,
            Resources = resources.Lazily(static resource => new DescribeAclsResponse.Resource
            {
                Type = (sbyte)resource.Key.Resource,
                Name = resource.Key.Name,
                PatternType = (sbyte)resource.Key.Pattern,
                Acls = [.. resource.Select(EntryOf)],
            }),
        });
    }

    /// <summary>Serves CreateAcls.</summary>
    public static async ValueTask CreateAsync(KafkaCall call)
    {
        List<Acl> acls = [.. call.Read<CreateAclsRequest>().Creations.Select(AclOf)];
        var command = new ByteWriter();
        CreateAcls.Write(command, acls.Where(static acl => acl.Objection() is null));
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await call.ProposeAsync(command.WrittenMemory).ConfigureAwait(false);
        if (error == StreamError.None) { error = (StreamError)new ByteReader(reply.Span).U16(); }
        var results = new List<CreateAclsResponse.Result>();
        foreach (Acl acl in acls)
        {
            string? reason = acl.Objection();
            results.Add(new() { Error = reason is null ? error : StreamError.InvalidRequest, ErrorMessage = reason });
            Audit(call, "acl-create", results[^1].Error, acl);
        }

        call.Reply(new CreateAclsResponse { Results = results });
    }

    /// <summary>Serves DeleteAcls.</summary>
    public static async ValueTask DeleteAsync(KafkaCall call)
    {
        List<AclFilter> filters = [.. call.Read<DeleteAclsRequest>().Filters.Select(FilterOf)];
        var command = new ByteWriter();
        DeleteAcls.Write(command, filters);
        call.Audit?.Begin([], "acl-delete");
        (StreamError error, ReadOnlyMemory<byte> reply) =
            await call.ProposeAsync(command.WrittenMemory).ConfigureAwait(false);
        List<List<Acl>> found = [];
        if (error == StreamError.None) { (error, found) = DeleteAcls.ReadReply(reply.Span); }
        if (!found.Exists(static acls => acls.Count > 0)) { call.Audit?.End(error); }
        foreach (Acl acl in found.SelectMany(static acls => acls)) { Audit(call, "acl-delete", error, acl); }
        call.Reply(new DeleteAclsResponse
        {
            Results = LazyList.Of(filters.Count, i => new DeleteAclsResponse.Result
            {
                Error = error,
                Matches = i < found.Count ? found[i].Lazily(MatchOf) : [],
            }),
        });
    }

    private static void Audit(KafkaCall call, string name, StreamError error, Acl acl)
    {
        call.Audit?.Begin(
            [
                new("principal", acl.Principal), new("host", acl.Host), new("permission", $"{acl.Permission}"),
                new("operation", $"{acl.Operation}"), new("resource", $"{acl.Resource}"),
                new("pattern", $"{acl.Pattern}"), new("name", acl.Name),
            ],
            name);
        call.Audit?.End(error);
    }

    private static AclFilter FilterOf(DescribeAclsRequest sent) => unchecked(new(
        (AclResource)sent.ResourceType, (AclPattern)sent.PatternType, sent.ResourceName, sent.Principal, sent.Host,
        (AclOperation)sent.Operation, (AclPermission)sent.Permission));

    private static Acl AclOf(CreateAclsRequest.Creation sent) => unchecked(new(
        (AclResource)sent.ResourceType, (AclPattern)sent.PatternType, sent.ResourceName, sent.Principal, sent.Host,
        (AclOperation)sent.Operation, (AclPermission)sent.Permission));

    private static DescribeAclsResponse.Entry EntryOf(Acl acl) => new()
    {
        Principal = acl.Principal,
        Host = acl.Host,
        Operation = (sbyte)acl.Operation,
        Permission = (sbyte)acl.Permission,
    };

    private static DeleteAclsResponse.Match MatchOf(Acl acl) => new()
    {
        ResourceType = (sbyte)acl.Resource,
        ResourceName = acl.Name,
        PatternType = (sbyte)acl.Pattern,
        Principal = acl.Principal,
        Host = acl.Host,
        Operation = (sbyte)acl.Operation,
        Permission = (sbyte)acl.Permission,
    };
}
