using Quorate.Core;

namespace Quorate.Kafka.Machine.Access;

/// <summary>Adds ACLs. They, until the end. Reply: error u16.</summary>
public static class CreateAcls
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x41;

    /// <summary>Most of them in a keyspace: each new question of a user looks at all.</summary>
    public const int Most = 10_000;

    /// <summary>Writes the command.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="acls">None with an objection. One that is there already changes nothing.</param>
    public static void Write(ByteWriter to, IEnumerable<Acl> acls)
    {
        to.U8(Number);
        foreach (Acl acl in acls) { acl.Write(to); }
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        var added = new List<Acl>();
        while (command.Remaining > 0) { added.Add(Acl.Read(ref command)); }
        StreamError error = command.Failed || added.Exists(static acl => acl.Objection() is not null) ? StreamError.InvalidRequest
            : AccessQueries.Acls(state.Store).Union(added).Count() > Most ? StreamError.PolicyViolation
            : StreamError.None;
        reply.U16((ushort)error);
        if (error != StreamError.None) { return; }
        AccessState.ChangeAcls(state.Store);
        foreach (Acl acl in added) { state.Store.Put(StreamRows.AclRow(acl), []); }
    }
}

/// <summary>Deletes ACLs. Filters, until the end. Reply: error u16 | for each filter what it has found, count varuint and they.</summary>
public static class DeleteAcls
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x42;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, IEnumerable<AclFilter> filters)
    {
        to.U8(Number);
        foreach (AclFilter filter in filters) { filter.Write(to); }
    }

    /// <summary>Reads the reply: what each filter has found.</summary>
    public static (StreamError Error, List<List<Acl>> Found) ReadReply(ReadOnlySpan<byte> reply)
    {
        var reader = new ByteReader(reply);
        var error = (StreamError)reader.U16();
        var found = new List<List<Acl>>();
        while (reader.Remaining > 0)
        {
            var acls = new List<Acl>();
            for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { acls.Add(Acl.Read(ref reader)); }
            found.Add(acls);
        }

        return (error, found);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        var filters = new List<AclFilter>();
        while (command.Remaining > 0) { filters.Add(AclFilter.Read(ref command)); }
        reply.U16((ushort)(command.Failed ? StreamError.InvalidRequest : StreamError.None));
        if (command.Failed) { return; }
        List<Acl> all = AccessQueries.Acls(state.Store);
        foreach (AclFilter filter in filters)
        {
            List<Acl> found = all.FindAll(filter.Finds);
            reply.VarUInt((ulong)found.Count);
            foreach (Acl acl in found)
            {
                acl.Write(reply);
                state.Store.Delete(StreamRows.AclRow(acl));
            }
        }

        AccessState.ChangeAcls(state.Store);
    }
}
