using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine;

/// <summary>
/// Keys of the store's rows. What grows with use begins with <c>02 | slot u16</c>, as in other kinds of keyspaces; the slot is 0, except for partitions of a sharded keyspace.
/// What there is once begins with 03. Numbers are big-endian, so that rows lie in their order.
/// </summary>
/// <remarks>
/// <code>
/// head       01                                 StreamHead
/// topic      03 't' name                        Topic
/// key hash   03 'k' name                        TopicHash
/// broker     03 'n' node u64                    Broker
/// settings   03 'c'                             BrokerSettings
/// overrides  03 'h' group name                  GroupSettings
/// watcher    03 'w' group name                  the leader that watches members of the group, u64; see WatchMember
/// ACL        03 'a' all of it                   nothing
/// changes    03 's'                             how often ACLs were changed, varuint
/// slots      03 'r'                             the slots of a shard that was split: first u16, last u16
/// slot count 03 'q' slot u16                    how many partitions a slot has ever had, varuint
/// sync       03 'm'                             TopicSync
/// recovery   03 'g'                             the number of given-up members at the last resynchronization, varuint
/// resynced   03 'd'                             the shard's clock at its last resynchronization, varint
/// conversion 03 'v'                             ConversionState
/// registry   03 'S' ...                         see SchemaRows
/// topic log  03 'o' sequence u64                TopicChange
/// partition  02 0 0 'p' partition u32           Partition
/// batch      02 0 0 'b' partition last u64      the batch as it is sent to consumers; last: its last offset
/// producer   02 0 0 'i' partition producer u64  ProducerState
/// segment    02 0 0 't' partition last u64      Segment: a MiB of batches that follow on one another; last: the last offset of them
/// compaction 02 0 0 'k' partition               CompactionState
/// group      02 0 0 'g' name                    GroupState
/// member     02 0 0 'm' group u32 member u32 u8 as MemberPart says
/// offset     02 0 0 'o' group u32 topic 00 u32  GroupOffset; the last number is the partition's place in the topic
/// open       02 0 0 'w' partition first u64     nothing: an open transaction has written from this offset on
/// aborted    02 0 0 'x' partition marker u64    AbortedTransaction; marker: the offset of the batch that ended it
/// id         02 0 0 'y' transactional id        Transaction
/// pending    02 0 0 'u' transactional id        nothing: some partitions may lack its markers
/// staged     02 0 0 'z' u16 group producer u64  StagedOffsets; the number before the group is its length in bytes
/// outcome    02 slot 'j' hash of a client's id    ClientOutcomes, of transactions across keyspaces
/// agenda     02 0 0 'e' time u64 kind u8 ...    nothing: looked at when the shard's clock has come to the time
/// </code>
/// A batch lies under its last offset, so the first one at or after an offset is the one that holds it.
/// Restores refuse a row that <see cref="DumpedRows"/> does not know.
/// </remarks>
internal static class StreamRows
{
    /// <summary>Bytes of a row's key in front of the partition.</summary>
    private const int PrefixBytes = 4;

    private const byte PartitionKind = (byte)'p';
    private const byte BatchKind = (byte)'b';
    private const byte ProducerKind = (byte)'i';
    private const byte SegmentKind = (byte)'t';
    private const byte CompactionKind = (byte)'k';
    private const byte AgendaKind = (byte)'e';
    private const byte GroupKind = (byte)'g';
    private const byte MemberKind = (byte)'m';
    private const byte OffsetKind = (byte)'o';
    private const byte OpenKind = (byte)'w';
    private const byte AbortedKind = (byte)'x';
    private const byte TransactionKind = (byte)'y';
    private const byte StagedKind = (byte)'z';
    private const byte PendingKind = (byte)'u';

    /// <summary>The row that records the last recovery from quorum loss.</summary>
    public static ReadOnlySpan<byte> Recovery => [0x03, (byte)'g'];

    /// <summary>The row that says when a resynchronization last reached this shard.</summary>
    public static ReadOnlySpan<byte> ResyncedAt => [0x03, (byte)'d'];

    /// <summary>The row of <see cref="ConversionState"/>.</summary>
    public static ReadOnlySpan<byte> Conversion => [0x03, (byte)'v'];

    /// <summary>The kinds of a partition's rows. <see cref="PartitionCopy"/> stores a position in this list.</summary>
    public static ReadOnlySpan<byte> PartitionKinds =>
        [PartitionKind, BatchKind, ProducerKind, SegmentKind, CompactionKind, OpenKind, AbortedKind];

    /// <summary>Where the outcomes of a slot's client ids begin.</summary>
    public static byte[] Outcomes(int slot) => [.. Slot(slot), (byte)'j'];

    /// <summary>The row of <see cref="StreamHead"/>.</summary>
    public static ReadOnlySpan<byte> Head => [0x01];

    /// <summary>Where topics begin.</summary>
    public static ReadOnlySpan<byte> Topics => [0x03, (byte)'t'];

    /// <summary>Where topics end.</summary>
    public static ReadOnlySpan<byte> TopicsEnd => [0x03, (byte)'t' + 1];

    /// <summary>Where brokers begin.</summary>
    public static ReadOnlySpan<byte> Brokers => [0x03, (byte)'n'];

    /// <summary>Where brokers end.</summary>
    public static ReadOnlySpan<byte> BrokersEnd => [0x03, (byte)'n' + 1];

    /// <summary>The row of <see cref="Topics.BrokerSettings"/>.</summary>
    public static ReadOnlySpan<byte> BrokerSettings => [0x03, (byte)'c'];

    /// <summary>The row of a group's own settings.</summary>
    public static byte[] GroupSettings(string group) => [0x03, (byte)'h', .. Encoding.UTF8.GetBytes(group)];

    /// <summary>The row that names the leader that watches members of a group.</summary>
    public static byte[] Watcher(string group) => [0x03, (byte)'w', .. Encoding.UTF8.GetBytes(group)];

    /// <summary>Where the rows of <see cref="Watcher"/> end.</summary>
    public static ReadOnlySpan<byte> WatchersEnd => [0x03, (byte)'w' + 1];

    /// <summary>Where ACLs begin.</summary>
    public static ReadOnlySpan<byte> Acls => [0x03, (byte)'a'];

    /// <summary>Where ACLs end.</summary>
    public static ReadOnlySpan<byte> AclsEnd => [0x03, (byte)'a' + 1];

    /// <summary>The row that tells how often ACLs were changed.</summary>
    public static ReadOnlySpan<byte> AclChanges => [0x03, (byte)'s'];

    /// <summary>The row of the slots that a shard has kept after a split.</summary>
    public static ReadOnlySpan<byte> Slots => [0x03, (byte)'r'];

    /// <summary>The row of <see cref="Shards.TopicSync"/>.</summary>
    public static ReadOnlySpan<byte> TopicSync => [0x03, (byte)'m'];

    /// <summary>Where the rows of <see cref="PendingMarkers"/> end.</summary>
    public static ReadOnlySpan<byte> PendingMarkersEnd => [0x02, 0, 0, PendingKind + 1];

    /// <summary>Where the rows of a slot begin.</summary>
    public static byte[] Slot(int slot) => [0x02, (byte)(slot >> 8), (byte)(slot & 0xFF)];

    /// <summary>The row that counts the partitions of a slot.</summary>
    public static byte[] SlotCount(int slot) => [0x03, (byte)'q', (byte)(slot >> 8), (byte)(slot & 0xFF)];

    /// <summary>The row of an entry of the <see cref="TopicLog"/>.</summary>
    public static byte[] TopicChange(ulong sequence)
    {
        byte[] row = [0x03, (byte)'o', .. new byte[8]];
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), sequence);
        return row;
    }

    /// <summary>The row that lists a transactional id whose markers are not confirmed yet.</summary>
    public static byte[] PendingMarkers(string id) => [0x02, 0, 0, PendingKind, .. Encoding.UTF8.GetBytes(id)];

    /// <summary>Bytes that all batches of a partition have in common, and all its segments.</summary>
    public const int BatchPrefixBytes = PrefixBytes + 4;

    /// <summary>The row of a topic.</summary>
    public static byte[] Topic(string name) => [.. Topics, .. Encoding.ASCII.GetBytes(name)];

    /// <summary>The row of what was learned about a topic's keys.</summary>
    public static byte[] TopicHash(string name) => [0x03, (byte)'k', .. Encoding.ASCII.GetBytes(name)];

    /// <summary>The name in a topic's row.</summary>
    public static string TopicIn(ReadOnlySpan<byte> row) => Encoding.ASCII.GetString(row[2..]);

    /// <summary>The row of a broker.</summary>
    public static byte[] Broker(ulong node)
    {
        byte[] row = [.. Brokers, .. new byte[8]];
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), node);
        return row;
    }

    /// <summary>The row of an ACL: the key is all of it.</summary>
    public static byte[] AclRow(Acl acl)
    {
        var row = new ByteWriter(64);
        row.Raw(Acls);
        acl.Write(row);
        return row.ToArray();
    }

    /// <summary>The ACL in its row.</summary>
    public static Acl AclIn(ReadOnlySpan<byte> row)
    {
        var reader = new ByteReader(row[2..]);
        return Acl.Read(ref reader);
    }

    /// <summary>The row of a partition.</summary>
    public static byte[] Partition(uint partition) => OfPartition(PartitionKind, partition, more: 0);

    /// <summary>The row of the batch that ends with an offset; also where to look for the one that holds it.</summary>
    public static byte[] Batch(uint partition, long last) => Numbered(BatchKind, partition, last);

    /// <summary>The row of the segment that ends with an offset; also where to look for the one that holds it.</summary>
    public static byte[] Segment(uint partition, long last) => Numbered(SegmentKind, partition, last);

    /// <summary>The row of what is known of a partition's compaction.</summary>
    public static byte[] Compaction(uint partition) => OfPartition(CompactionKind, partition, more: 0);

    /// <summary>The last offset in a batch's or a segment's row.</summary>
    public static long LastOffsetIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadInt64BigEndian(row[BatchPrefixBytes..]);

    /// <summary>True for a batch's row.</summary>
    public static bool IsBatch(ReadOnlySpan<byte> row) => row.Length == BatchPrefixBytes + 8 && row[0] == 0x02 && row[PrefixBytes - 1] == BatchKind;

    /// <summary>The row of a producer in a partition.</summary>
    public static byte[] Producer(uint partition, long producer) => Numbered(ProducerKind, partition, producer);

    /// <summary>All rows of partitions whose numbers follow on one another, as ranges to be deleted.</summary>
    /// <param name="first">The first one.</param>
    /// <param name="end">Behind the last one.</param>
    public static IEnumerable<(byte[] Lower, byte[] Upper)> AllOf(uint first, uint end) =>
        PartitionKinds.ToArray().Select(kind => (OfPartition(kind, first, more: 0), OfPartition(kind, end, more: 0)));

    /// <summary>A partition's rows of one kind, from an offset or a producer id on, and before an end offset.</summary>
    public static (byte[] Lower, byte[] Upper) RangeOf(byte kind, uint partition, long from, long endOffset) => (
        from == 0 ? OfPartition(kind, partition, more: 0) : Numbered(kind, partition, from),
        kind == ProducerKind ? OfPartition(kind, partition + 1, more: 0) : Numbered(kind, partition, endOffset));

    /// <summary>The partition that a row belongs to; null if it belongs to none.</summary>
    public static uint? PartitionIn(ReadOnlySpan<byte> row) =>
        row.Length >= BatchPrefixBytes && row[0] == 0x02 && PartitionKinds.Contains(row[PrefixBytes - 1])
            ? BinaryPrimitives.ReadUInt32BigEndian(row[PrefixBytes..])
            : null;

    /// <summary>A partition's row under the number that <see cref="PartitionSlots.Slotted"/> gives it.</summary>
    public static byte[] Slotted(ReadOnlySpan<byte> row) =>
    [
        .. OfPartition(row[PrefixBytes - 1], PartitionSlots.Slotted(PartitionIn(row)!.Value), more: 0),
        .. row[BatchPrefixBytes..],
    ];

    /// <summary>The row of an open transaction's first offset in a partition.</summary>
    public static byte[] Open(uint partition, long first) => Numbered(OpenKind, partition, first);

    /// <summary>The row of an aborted transaction, by the offset of its marker.</summary>
    public static byte[] Aborted(uint partition, long marker) => Numbered(AbortedKind, partition, marker);

    /// <summary>The offset in the row of a batch, an open or an aborted transaction, or the id in a producer's.</summary>
    public static long NumberIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadInt64BigEndian(row[BatchPrefixBytes..]);

    /// <summary>The row of a transactional id.</summary>
    public static byte[] Transaction(string id) => [0x02, 0, 0, TransactionKind, .. Encoding.UTF8.GetBytes(id)];

    /// <summary>The id in its row.</summary>
    public static string TransactionIn(ReadOnlySpan<byte> row) => Encoding.UTF8.GetString(row[PrefixBytes..]);

    /// <summary>Where transactional ids begin and end.</summary>
    public static (byte[] Lower, byte[] Upper) TransactionRange => ([0x02, 0, 0, TransactionKind], [0x02, 0, 0, TransactionKind + 1]);

    /// <summary>The row of the offsets that a producer's open transaction moves in a group.</summary>
    public static byte[] StagedOffsets(string group, long producer)
    {
        byte[] name = Encoding.UTF8.GetBytes(group);
        byte[] row = [0x02, 0, 0, StagedKind, 0, 0, .. name, .. new byte[8]];
        BinaryPrimitives.WriteUInt16BigEndian(row.AsSpan(PrefixBytes), checked((ushort)name.Length));
        BinaryPrimitives.WriteInt64BigEndian(row.AsSpan(row.Length - 8), producer);
        return row;
    }

    /// <summary>The row of a group of consumers.</summary>
    public static byte[] Group(string name) => [0x02, 0, 0, GroupKind, .. Encoding.UTF8.GetBytes(name)];

    /// <summary>The name in a group's row.</summary>
    public static string GroupIn(ReadOnlySpan<byte> row) => Encoding.UTF8.GetString(row[PrefixBytes..]);

    /// <summary>Where groups begin and end.</summary>
    public static (byte[] Lower, byte[] Upper) GroupRange => ([0x02, 0, 0, GroupKind], [0x02, 0, 0, GroupKind + 1]);

    /// <summary>One of the rows of a group's member.</summary>
    public static byte[] Member(uint group, uint member, MemberPart part)
    {
        byte[] row = OfPartition(MemberKind, group, more: 5);
        BinaryPrimitives.WriteUInt32BigEndian(row.AsSpan(BatchPrefixBytes), member);
        row[^1] = (byte)part;
        return row;
    }

    /// <summary>Whose row it is, and which.</summary>
    public static (uint Member, MemberPart Part) MemberIn(ReadOnlySpan<byte> row) => (BinaryPrimitives.ReadUInt32BigEndian(row[BatchPrefixBytes..]), (MemberPart)row[^1]);

    /// <summary>Where the members of a group begin and end.</summary>
    public static (byte[] Lower, byte[] Upper) MembersOf(uint group) => (OfPartition(MemberKind, group, more: 0), OfPartition(MemberKind, group + 1, more: 0));

    /// <summary>The row of a group's offset in a partition.</summary>
    public static byte[] Offset(uint group, string topic, int place)
    {
        byte[] row = OfPartition(OffsetKind, group, more: topic.Length + 5);
        Encoding.ASCII.GetBytes(topic, row.AsSpan(BatchPrefixBytes)); // Names of topics have nothing else, and no 0.
        BinaryPrimitives.WriteInt32BigEndian(row.AsSpan(row.Length - 4), place);
        return row;
    }

    /// <summary>The partition of an offset's row.</summary>
    public static (string Topic, int Place) OffsetIn(ReadOnlySpan<byte> row) => (Encoding.ASCII.GetString(row[BatchPrefixBytes..^5]), BinaryPrimitives.ReadInt32BigEndian(row[^4..]));

    /// <summary>Where the offsets of a group begin and end.</summary>
    public static (byte[] Lower, byte[] Upper) OffsetsOf(uint group) => (OfPartition(OffsetKind, group, more: 0), OfPartition(OffsetKind, group + 1, more: 0));

    /// <summary>The prefix of the agenda's rows.</summary>
    public static ReadOnlySpan<byte> Agenda => [0x02, 0, 0, AgendaKind];

    /// <summary>How much of a row goes into the filters of files: of batches, segments and the agenda, which are walked, what they have in common; of others all.</summary>
    public static int FilterPrefixLength(ReadOnlySpan<byte> row) =>
        row.Length <= PrefixBytes || row[0] != 0x02 ? row.Length
        : row[PrefixBytes - 1] switch
        {
            BatchKind or SegmentKind => Math.Min(row.Length, BatchPrefixBytes),
            AgendaKind => PrefixBytes,
            _ => row.Length,
        };

    private static byte[] Numbered(byte kind, uint partition, long number)
    {
        byte[] row = OfPartition(kind, partition, more: 8);
        BinaryPrimitives.WriteInt64BigEndian(row.AsSpan(BatchPrefixBytes), number);
        return row;
    }

    private static byte[] OfPartition(byte kind, uint partition, int more)
    {
        byte[] row = new byte[PrefixBytes + 4 + more];
        Prefix(row, kind);
        int slot = kind is MemberKind or OffsetKind ? 0 : PartitionSlots.SlotOf(partition); // Those number groups.
        BinaryPrimitives.WriteUInt16BigEndian(row.AsSpan(1), (ushort)slot);
        BinaryPrimitives.WriteUInt32BigEndian(row.AsSpan(PrefixBytes), partition);
        return row;
    }

    private static void Prefix(Span<byte> row, byte kind) => (row[0], row[PrefixBytes - 1]) = (0x02, kind);
}
