using System.Collections.Immutable;
using System.Globalization;
using Quorate.Core;
using Quorate.StateMachines.Cluster;

namespace Quorate.StateMachines;

/// <summary>Which group of a keyspace a dump is of. The default: the only one.</summary>
/// <param name="Number">From 0, in the order of their slots.</param>
/// <param name="Count">How many there are: a dump of each follows that of the one before.</param>
/// <param name="Slots">The keys that it has.</param>
public readonly record struct DumpGroup(int Number, int Count, SlotRange Slots)
{
    /// <summary>True if another one follows.</summary>
    public bool HasNext => Number + 1 < Count;

    /// <summary>True in an available keyspace, where the first shard and each site claim all slots.</summary>
    public bool IsWhole => Slots == SlotRange.Part(0, 1);

    internal bool IsSound => this == default
        || (Count > 1 && Number < Count && Slots.First <= Slots.Last && Slots.Last < SlotRange.Count
            && (IsWhole || HasNext != (Slots.Last == SlotRange.Count - 1)));
}

/// <summary>What a dump says of itself, first.</summary>
/// <param name="Cluster">The cluster it was taken from.</param>
/// <param name="Since">0: everything is in it. Else it has the changes after this revision.</param>
/// <param name="Revision">The state is as of this revision.</param>
/// <param name="Compacted">History before this revision was given up; -1: none was.</param>
/// <param name="Program">What wrote it, for people.</param>
public sealed record DumpHeader(ulong Cluster, long Since, long Revision, long Compacted, string Program)
{
    private const string KeyspaceMark = ", keyspace ";
    private const string ReplicasMark = ", replicas ";
    private const string QuotaMark = ", quota ";
    private const string ConnectionsMark = ", connections ";
    private const string RequestsMark = ", requests ";
    private const string BytesMark = ", bytes ";
    private const string WeightMark = ", weight ";
    private const string DataMark = ", data fragments ";
    private const string ParityMark = ", parity fragments ";
    private const string SitesMark = ", sites ";
    private const string RegionsMark = ", regions ";
    private const string WriteMark = ", write ";
    private const string ReadMark = ", read ";
    private const string LabelMark = ", label ";
    private const string SplitSizeMark = ", split size ";
    private const string SplitRateMark = ", split rate ";
    private const string EpochMark = ", epoch ";

    /// <summary>The name of the keyspace; null if an earlier release did not record it.</summary>
    public string? Keyspace => Program.IndexOf(KeyspaceMark, StringComparison.Ordinal) is >= 0 and int at
        ? Program[(at + KeyspaceMark.Length)..].Replace('~', '_')
        : Shard == ShardId.First ? KeyspaceRules.DefaultName : null;

    /// <summary>The replication factor; 0 for all members, or if an earlier release did not record it.</summary>
    public int Replicas => (int)Math.Min(KeyspaceRules.MostCopies, NumberAfter(ReplicasMark));

    /// <summary>The keyspace's quota; 0 for none, or if an earlier release did not record it.</summary>
    public long QuotaBytes => NumberAfter(QuotaMark);

    /// <summary>The keyspace's limits and weight.</summary>
    public KeyspaceLimits Limits => new(
        int.CreateSaturating(NumberAfter(ConnectionsMark)), int.CreateSaturating(NumberAfter(RequestsMark)),
        Math.Min(KeyspaceLimits.MaxBytesPerSecond, NumberAfter(BytesMark)),
        NumberAfter(WeightMark) is >= 1 and <= KeyspaceLimits.MaxWeight and long weight
            ? (int)weight
            : KeyspaceLimits.DefaultWeight);

    /// <summary>The label that the keyspace was tied to; empty if there was none.</summary>
    public string Label => Program.Split(LabelMark) is [_, var rest, ..] ? rest.Split(',')[0].Replace('~', '_') : "";

    /// <summary>When the keyspace split its shards by itself; never if an earlier release wrote the dump.</summary>
    public SplitPolicy AutoSplit => new(NumberAfter(SplitSizeMark), NumberAfter(SplitRateMark));

    /// <summary>The keyspace's erasure code; the default if it has none.</summary>
    public ErasureScheme Erasure =>
        new ErasureScheme(byte.CreateSaturating(NumberAfter(DataMark)), byte.CreateSaturating(NumberAfter(ParityMark)))
            is { IsValid: true } scheme ? scheme : default;

    /// <summary>The <see cref="KeyspaceSite.Region"/> of each of the keyspace's sites, dumped or not.</summary>
    public ImmutableArray<string> Sites => Program.Split(RegionsMark) is [_, var rest, ..]
        ? [.. rest.Split(',')[0].Replace('~', '_').Split('+')]
        : [.. Enumerable.Repeat("", byte.CreateSaturating(NumberAfter(SitesMark)))];

    /// <summary>The keyspace's W and R, if it has sites.</summary>
    public SiteQuorums Quorums =>
        new(byte.CreateSaturating(NumberAfter(WriteMark)), byte.CreateSaturating(NumberAfter(ReadMark)));

    /// <summary>
    /// The shard's <see cref="HistoryEpoch.MinUnixTimeAt"/>; 0 if it was never restored or recovered.
    /// </summary>
    public long EpochReached => NumberAfter(EpochMark);

    /// <summary>Id of the keyspace's kind.</summary>
    public int Machine { get; init; } = Catalog.KeyValue.Id;

    /// <summary>The keyspace's shard: dumps of two keyspaces do not continue each other. (The first release did not tell it.)</summary>
    public ShardId Shard { get; init; } = ShardId.First;

    /// <summary>What the shard's clock showed, in milliseconds, if the records have deadlines by it; else 0.</summary>
    public long Clock { get; init; }

    /// <summary>The group that it is of.</summary>
    public DumpGroup Group { get; init; }

    /// <summary>True if it needs others before it to be restored.</summary>
    public bool IsIncrement => Since > 0;

    /// <summary>True of a keyspace that dumps of the first release can be of: its header is as theirs.</summary>
    public bool IsPlain => this is { Machine: 1, Clock: 0 } && Shard == ShardId.First;

    /// <summary>
    /// The same header with the name of its keyspace. The name goes into <see cref="Program"/>, so that earlier
    /// releases still read the dump; their catalogues cannot hold an underscore, so it is written as a tilde.
    /// </summary>
    public DumpHeader Named(string keyspace) =>
        this with { Program = Program + KeyspaceMark + keyspace.Replace('_', '~') };

    /// <summary>Records the keyspace's settings in <see cref="Program"/>. Call it before <see cref="Named"/>.</summary>
    public DumpHeader WithSettings(int replicas, long quotaBytes, ErasureScheme erasure = default) => this with
    {
        Program = Program + Marked(ReplicasMark, replicas) + Marked(QuotaMark, quotaBytes)
            + Marked(DataMark, erasure.Data) + Marked(ParityMark, erasure.Parity),
    };

    /// <summary>Records <see cref="Limits"/>. Call it before <see cref="Named"/>.</summary>
    public DumpHeader WithLimits(KeyspaceLimits limits)
    {
        ArgumentNullException.ThrowIfNull(limits);
        return this with
        {
            Program = Program + Marked(ConnectionsMark, limits.Connections)
                + Marked(RequestsMark, limits.RequestsPerSecond) + Marked(BytesMark, limits.BytesPerSecond)
                + Marked(WeightMark, limits.Weight == KeyspaceLimits.DefaultWeight ? 0 : limits.Weight),
        };
    }

    /// <summary>Records <see cref="Label"/>, unless it is empty. Call it before <see cref="Named"/>.</summary>
    public DumpHeader WithLabel(string? label) =>
        string.IsNullOrEmpty(label) ? this : this with { Program = Program + LabelMark + label.Replace('_', '~') };

    /// <summary>Records <see cref="AutoSplit"/>. Call it before <see cref="Named"/>.</summary>
    public DumpHeader WithAutoSplit(SplitPolicy policy) => this with
    {
        Program = Program + Marked(SplitSizeMark, policy.Bytes) + Marked(SplitRateMark, policy.BytesPerSecond),
    };

    /// <summary>Records <see cref="EpochReached"/>. Call it before <see cref="Named"/>.</summary>
    public DumpHeader WithEpoch(long reached) => this with { Program = Program + Marked(EpochMark, reached) };

    /// <summary>Records the keyspace's sites, if it has any. Call it before <see cref="Named"/>.</summary>
    public DumpHeader WithSites(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        string sites = keyspace.HasRegions
            ? RegionsMark + string.Join('+', keyspace.Sites.Select(static site => site.Region)).Replace('_', '~')
            : Marked(SitesMark, keyspace.Sites.Length);
        (int write, int read) = keyspace.Quorums;
        return this with { Program = Program + sites + Marked(WriteMark, write) + Marked(ReadMark, read) };
    }

    // Only the first header counts, because the sites can change while a dump is written.
    private bool HasSoundSites() => Group.Number > 0 || (Group.IsWhole
        ? KeyspaceRules.AreSiteRegions(Sites) && Quorums.AreValidFor(Sites.Length) && Group.Count <= Sites.Length + 1
        : Sites.IsEmpty);

    private static string Marked(string mark, long number) =>
        number == 0 ? "" : mark + number.ToString(CultureInfo.InvariantCulture);

    private long NumberAfter(string mark) => Program.Split(mark) is [_, var rest, ..]
        && long.TryParse(rest.Split(',')[0], NumberStyles.None, CultureInfo.InvariantCulture, out long number)
        ? number
        : 0;

    /// <summary>Writes the header as a dump has it.</summary>
    public void Write(ByteWriter writer)
    {
        writer.U8(IsPlain ? DumpFrame.Format : Group == default ? DumpFrame.FormatOfKinds : DumpFrame.FormatOfGroups);
        writer.U64(Cluster);
        writer.VarInt(Since);
        writer.VarInt(Revision);
        writer.VarInt(Compacted);
        writer.Text(Program);
        if (IsPlain) { return; }
        writer.VarUInt((ulong)Machine);
        writer.VarUInt(Shard.Value);
        writer.VarUInt((ulong)Clock);
        if (Group == default) { return; }
        foreach (int number in (ReadOnlySpan<int>)[Group.Number, Group.Count, Group.Slots.First, Group.Slots.Last]) { writer.VarUInt((ulong)number); }
    }

    /// <summary>Reads what <see cref="Write"/> wrote. Returns null if it is malformed.</summary>
    public static DumpHeader? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        byte format = reader.U8();
        var header = new DumpHeader(reader.U64(), reader.VarInt(), reader.VarInt(), reader.VarInt(), reader.Text());
        if (format != DumpFrame.Format)
        {
            header = header with { Machine = reader.ReadCount(int.MaxValue), Shard = new(reader.VarUInt()), Clock = (long)Math.Min(long.MaxValue, reader.VarUInt()) };
        }

        if (format == DumpFrame.FormatOfGroups)
        {
            header = header with { Group = new(reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue), new(reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue))) };
        }

        if (!header.HasSoundSites()) { return null; }
        return reader.AtEnd && header.Group.IsSound && header is { Since: >= 0, Revision: >= 1, Compacted: >= -1 } && header.Since <= header.Revision ? header : null;
    }
}
