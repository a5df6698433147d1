using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Kafka.Machine.Access;

/// <summary>A restore drops the ACLs that allow something. SCRAM credentials are part of the shared users.</summary>
internal sealed class AclRows : AccessRows
{
    /// <inheritdoc/>
    protected override byte[]? Strip(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        if (!row.StartsWith(StreamRows.Acls)) { return null; }
        var from = new ByteReader(row[StreamRows.Acls.Length..]);
        return Acl.Read(ref from).Permission == AclPermission.Allow ? [] : null;
    }
}
