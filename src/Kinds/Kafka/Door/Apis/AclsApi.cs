using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Shows, adds and deletes ACLs. They can be made before users are asked for.</summary>
internal static class AclsApi
{
    /// <summary>Serves DescribeAcls.</summary>
    public static async ValueTask DescribeAsync(KafkaCall call)
    {
        AclFilter filter = ReadFilter(call.Request, call.Version);
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        StreamError error = view is null ? StreamError.RequestTimedOut : call.May(view, AclResource.Cluster, Acl.Cluster) ? StreamError.None : StreamError.ClusterAuthorizationFailed;
        List<Acl> found = error == StreamError.None ? AccessQueries.Acls(view!).FindAll(filter.Finds) : [];
        call.Answer.Int32(0);
        call.WriteError(error);
        call.Answer.String(null);
        call.Answer.List([.. found.GroupBy(static acl => (acl.Resource, acl.Pattern, acl.Name))], (to, resource) =>
        {
            to.Int8((sbyte)resource.Key.Resource);
            to.String(resource.Key.Name);
            if (call.Version >= 1) { to.Int8((sbyte)resource.Key.Pattern); }
            to.List([.. resource], WriteEntry);
        });
    }

    /// <summary>Serves CreateAcls.</summary>
    public static async ValueTask CreateAsync(KafkaCall call)
    {
        List<Acl> acls = call.Request.List(from =>
        {
            var resource = (AclResource)from.Int8();
            string name = from.String();
            AclPattern pattern = call.Version >= 1 ? (AclPattern)from.Int8() : AclPattern.Literal;
            return new Acl(resource, pattern, name, from.String(), from.String(), (AclOperation)from.Int8(), (AclPermission)from.Int8());
        });
        var command = new ByteWriter();
        CreateAcls.Write(command, acls.Where(static acl => acl.Objection() is null));
        (StreamError error, ReadOnlyMemory<byte> reply) = await call.Session.Keyspace.ProposeAsync(command.WrittenMemory, call.Session.Gone).ConfigureAwait(false);
        if (error == StreamError.None) { error = (StreamError)new ByteReader(reply.Span).U16(); }
        call.Answer.Int32(0);
        call.Answer.List(acls, (to, acl) =>
        {
            string? objection = acl.Objection();
            Audit(call, "acl-create", objection is null ? error : StreamError.InvalidRequest, acl);
            call.WriteError(objection is null ? error : StreamError.InvalidRequest);
            to.String(objection);
        });
    }

    /// <summary>Serves DeleteAcls.</summary>
    public static async ValueTask DeleteAsync(KafkaCall call)
    {
        List<AclFilter> filters = call.Request.List(from => ReadFilter(from, call.Version));
        var command = new ByteWriter();
        DeleteAcls.Write(command, filters);
        (StreamError error, ReadOnlyMemory<byte> reply) = await call.Session.Keyspace.ProposeAsync(command.WrittenMemory, call.Session.Gone).ConfigureAwait(false);
        List<List<Acl>> found = [];
        if (error == StreamError.None) { (error, found) = DeleteAcls.ReadReply(reply.Span); }
        if (error != StreamError.None) { call.Session.Audit("acl-delete", error); }
        foreach (Acl acl in found.SelectMany(static acls => acls)) { Audit(call, "acl-delete", error, acl); }
        call.Answer.Int32(0);
        call.Answer.List([.. filters.Select((_, i) => i < found.Count ? found[i] : [])], (to, deleted) =>
        {
            call.WriteError(error);
            to.String(null);
            to.List(deleted, (each, acl) =>
            {
                each.Int16(0);
                each.String(null);
                each.Int8((sbyte)acl.Resource);
                each.String(acl.Name);
                if (call.Version >= 1) { each.Int8((sbyte)acl.Pattern); }
                WriteEntry(each, acl);
            });
        });
    }

    private static void Audit(KafkaCall call, string name, StreamError error, Acl acl) => call.Session.Audit(
        name, error, user: null, new("principal", acl.Principal), new("host", acl.Host),
        new("permission", $"{acl.Permission}"), new("operation", $"{acl.Operation}"),
        new("resource", $"{acl.Resource}"), new("pattern", $"{acl.Pattern}"), new("name", acl.Name));

    private static AclFilter ReadFilter(WireReader from, short version)
    {
        var resource = (AclResource)from.Int8();
        string? name = from.NullableString();
        AclPattern pattern = version >= 1 ? (AclPattern)from.Int8() : AclPattern.Literal;
        return new AclFilter(resource, pattern, name, from.NullableString(), from.NullableString(), (AclOperation)from.Int8(), (AclPermission)from.Int8());
    }

    private static void WriteEntry(WireWriter to, Acl acl)
    {
        to.String(acl.Principal);
        to.String(acl.Host);
        to.Int8((sbyte)acl.Operation);
        to.Int8((sbyte)acl.Permission);
    }
}
