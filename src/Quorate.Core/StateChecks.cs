using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>One replica's result in a consistency check.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="Generation">
/// The generation of the replica's files, which changes when the files are replaced, for example by a snapshot. The
/// report applies only to that generation.
/// </param>
/// <param name="Hash">The hash of the replica's state as of the entry that began the check.</param>
public readonly record struct StateReport(ReplicaId Replica, int Generation, ulong Hash)
{
    /// <summary>The minimum size of an encoded report.</summary>
    internal const int MinBytes = 17;

    /// <summary>Encodes the report: replica u64, generation varuint, hash u64.</summary>
    public void Write(ByteWriter writer)
    {
        writer.U64(Replica.Value);
        writer.VarUInt((ulong)Generation);
        writer.U64(Hash);
    }

    /// <summary>Decodes the output of <see cref="Write"/>.</summary>
    public static StateReport Read(ref ByteReader reader) => new(new(reader.U64()), reader.ReadCount(int.MaxValue), reader.U64());
}

/// <summary>
/// A consistency check of a shard. Each replica hashes its state as of the same log entry, at which all correct
/// replicas have the same state.
/// </summary>
/// <param name="At">The index of that entry, which identifies the check.</param>
/// <param name="Format">The hash format. Only replicas whose build supports this format take part.</param>
/// <param name="Voters">
/// The shard's voters as of that entry. The hash that a majority of these voters report counts as correct.
/// </param>
/// <param name="Reports">The reports so far, at most one per replica, in log order.</param>
public sealed record StateCheck(LogIndex At, int Format, ImmutableArray<ReplicaId> Voters, ImmutableArray<StateReport> Reports)
{
    private const byte RecordFormat = 1;
    private const int MaxReports = 1024; // The maximum size of a Raft group.

    /// <summary>
    /// The hash that a majority of the voters reported, which counts as correct. Null while no hash has a majority.
    /// </summary>
    public ulong? MajorityHash => Majority(Voters, Reports);

    /// <summary>
    /// True if all voters have reported and no hash has a majority, so that the correct state is unknown.
    /// </summary>
    public bool IsUndecided => MajorityHash is null && !Voters.IsEmpty && Voters.All(HasReported);

    /// <summary>The reports whose hash differs from <see cref="MajorityHash"/>.</summary>
    public IEnumerable<StateReport> DivergentReports =>
        Reports.Where(report => MajorityHash is { } majority && report.Hash != majority);

    /// <summary>True if the replica has reported.</summary>
    public bool HasReported(ReplicaId replica) => Reports.Any(report => report.Replica == replica);

    /// <summary>
    /// Returns a copy of the check with a report added. Returns null if the report belongs to another check, if the
    /// replica has already reported, or if the check already has the maximum number of reports.
    /// </summary>
    public StateCheck? With(LogIndex at, StateReport report) =>
        at != At || HasReported(report.Replica) || Reports.Length == MaxReports ? null : this with { Reports = Reports.Add(report) };

    /// <summary>True if the latest report made the check undecided.</summary>
    public bool BecameUndecided => IsUndecided && Reports is [.., var last] && Voters.Contains(last.Replica);

    /// <summary>
    /// Encodes the check as: record format (u8, always 1) | index (varuint) | hash format (varuint) | voter count
    /// (varuint) | voters (u64 each) | report count (varuint) | reports.
    /// </summary>
    public void Write(ByteWriter writer)
    {
        writer.U8(RecordFormat);
        writer.VarUInt(At.Value);
        writer.VarUInt((ulong)Format);
        writer.VarUInt((ulong)Voters.Length);
        foreach (ReplicaId voter in Voters) { writer.U64(voter.Value); }
        writer.VarUInt((ulong)Reports.Length);
        foreach (StateReport report in Reports) { report.Write(writer); }
    }

    /// <summary>
    /// Decodes the output of <see cref="Write"/>. Returns null for a malformed record. Ignoring such a record is
    /// harmless, because the next check replaces it.
    /// </summary>
    public static StateCheck? Read(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record);
        byte format = reader.U8();
        var at = new LogIndex(reader.VarUInt());
        int hashFormat = reader.ReadCount(int.MaxValue);
        var voters = new ReplicaId[reader.ReadCount(reader.Remaining / 8)];
        for (int i = 0; i < voters.Length; i++) { voters[i] = new(reader.U64()); }
        var reports = new StateReport[reader.ReadCount(reader.Remaining / StateReport.MinBytes)];
        for (int i = 0; i < reports.Length; i++) { reports[i] = StateReport.Read(ref reader); }
        return reader.AtEnd && format == RecordFormat ? new(at, hashFormat, [.. voters], [.. reports]) : null;
    }

    private static ulong? Majority(ImmutableArray<ReplicaId> voters, ImmutableArray<StateReport> reports)
    {
        foreach (IGrouping<ulong, StateReport> sameHash in reports.Where(report => voters.Contains(report.Replica)).GroupBy(report => report.Hash))
        {
            if (2 * sameHash.Count() > voters.Length) { return sameHash.Key; }
        }

        return null;
    }
}

/// <summary>
/// The consistency checks of a cluster whose feature level (its replicated protocol version) is below
/// <see cref="FeatureLevel.HostChecks"/>. The state machine's own commands start the checks and report their results,
/// and the machine stores the results. Only machine types that predate that level implement this interface.
/// </summary>
public interface ILegacyChecks
{
    /// <summary>The latest check, or null. The property returns a new object after each change.</summary>
    StateCheck? Last { get; }

    /// <summary>
    /// Returns the command that starts a new check, which replaces the previous check. The index of the command's entry
    /// becomes <see cref="StateCheck.At"/>.
    /// </summary>
    ReadOnlyMemory<byte> Begin();

    /// <summary>Returns the command that adds a report.</summary>
    ReadOnlyMemory<byte> Report(LogIndex at, StateReport report);
}
