using Quorate.Core;

namespace Quorate.Kafka.Machine.Access;

/// <summary>Questions to a view about rights. Any thread.</summary>
public static class AccessQueries
{
    /// <summary>All ACLs, by resource and name.</summary>
    public static List<Acl> Acls(IStoreReader store)
    {
        var all = new List<Acl>();
        using ICursor rows = store.OpenCursor(StreamRows.Acls, StreamRows.AclsEnd);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next()) { all.Add(StreamRows.AclIn(rows.Key)); }
        return all;
    }
}
