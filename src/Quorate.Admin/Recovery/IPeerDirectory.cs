using System.Collections.Immutable;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>What a member knows of its peers beyond the records that it has applied. Thread-safe.</summary>
internal interface IPeerDirectory
{
    /// <summary>The members that its peers or an operator have named.</summary>
    ImmutableArray<MemberRecord> Named { get; }

    /// <summary>Connects to these members too, unless they were removed. Only an operator may name them.</summary>
    void Introduce(IEnumerable<MemberRecord> members);

    /// <summary>Returns the members of this cluster that call this member, although it does not know them.</summary>
    Task<MemberRecord[]> FindUnknownAsync();
}
