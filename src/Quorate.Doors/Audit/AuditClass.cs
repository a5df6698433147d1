namespace Quorate.Doors.Audit;

/// <summary>Decides when an operation is recorded. A request that is denied is recorded in every class.</summary>
internal enum AuditClass
{
    /// <summary>Changes rights, settings or containers, or destroys data in bulk. It is always recorded.</summary>
    Admin,

    /// <summary>Reads data. It is recorded in the keyspaces that <c>--audit-data</c> names.</summary>
    Read,

    /// <summary>Writes data. It is recorded in the keyspaces that <c>--audit-data</c> names.</summary>
    Write,

    /// <summary>Maintains a session, or asks about the server.</summary>
    Session,
}
