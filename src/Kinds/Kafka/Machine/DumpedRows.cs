using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Machine.Brokers;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.Kafka.Machine;

/// <summary>Checks the rows of a backup against the layout of <see cref="StreamRows"/>, one at a time.</summary>
internal static class DumpedRows
{
    /// <summary>Returns false, or throws as the machine would, if a row is malformed.</summary>
    public static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => row switch
    {
        [0x01] => StreamHead.Read(value).Partitions >= 0,
        [0x03, (byte)'n', .. var node] => node.Length == 8 && Broker.Read(NodeId.None, value).Number >= 0,
        [0x03, (byte)'t', ..] => !Topic.Read(StreamRows.TopicIn(row), value).Partitions.IsEmpty,
        [0x03, (byte)'o', .. var sequence] => sequence.Length == 8,
        [0x03, (byte)'r'] => value.Length == 4,
        [0x03, (byte)'v'] => ConversionState.Read(value) is not null,
        [0x03, (byte)'w', ..] => value.Length == sizeof(ulong),
        [0x03, SchemaRows.Kind, ..] => SchemaRows.IsWellFormed(row, value),
        [0x03, _, ..] => true,
        [0x02, _, _, (byte)'j', .. var id] => id.Length == ClientOutcomes.IdBytes && ClientOutcomes.IsWellFormed(value),
        [0x02, var high, var low, var kind, .. var rest]
            when IsInSlot((high << 8) | low, kind, rest) => (char)kind switch
            {
                'b' => rest.Length == 12 && BatchHeader.TryRead(value, out BatchHeader batch)
                    && batch.Length == value.Length,
                'e' => rest.Length >= 9,
                'g' => GroupState.Read(value).Generation >= 0,
                'i' => rest.Length == 12 && ProducerState.Read(value) is not null,
                'k' => rest.Length == 4,
                'm' => rest.Length == 9,
                'o' => rest.Length >= 9 && GroupOffset.Read(value).ToldAt >= 0,
                'p' => rest.Length == 4 && PartitionExtent.Read(value).Next >= 0,
                't' => rest.Length == 12 && Segment.Read(value).Bytes >= 0,
                'u' => rest.Length > 0,
                'w' or 'x' => rest.Length == 12,
                'y' => Enum.IsDefined(Transaction.Read(value).State),
                'z' => rest.Length >= 10,
                _ => false,
            },
        _ => false,
    };

    /// <summary>Returns the feature level that a well-formed row needs.</summary>
    public static int LevelOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        if (row is [0x02, _, _, (byte)'p', ..] && Partition.Read(number: 0, value).HasForgotten)
        {
            return FeatureLevel.EarlyBatches;
        }

        if (row is [0x03, SchemaRows.Kind, ..]) { return SchemaRows.LevelOf(row, value); }
        bool isOfFifthRelease = row switch
        {
            [0x02, _, _, (byte)'o', ..] =>
                GroupOffset.Read(value) is not { Use: OffsetUse.Unknown, Writer: OffsetWriter.Other, Attempts: 0 },
            [0x02, _, _, (byte)'i', ..] => ProducerState.Read(value).Gap is not null,
            [0x02, _, _, (byte)'t', ..] => Segment.Read(value).ReleasedBytes > 0,
            [0x02, _, _, (byte)'p', ..] => Partition.Read(number: 0, value).QuotaLimit is not null,
            [0x03, (byte)'d' or (byte)'v'] or [0x03, (byte)'k', ..] => true,
            [0x03, (byte)'t', ..] =>
                Topic.Read(StreamRows.TopicIn(row), value).Settings.ContainsKey(TopicHash.SettingName),
            _ => false,
        };
        if (isOfFifthRelease) { return FeatureLevel.FifthRelease; }
        if (row is [0x03, (byte)'w', ..]) { return FeatureLevel.ProportionalWork; }
        bool hasEpochs = row switch
        {
            [0x01] => !StreamHead.Read(value).TopicEpochs.IsEmpty,
            [0x02, _, _, (byte)'p', ..] => !Partition.Read(number: 0, value).Epochs.IsEmpty,
            _ => false,
        };
        if (hasEpochs) { return FeatureLevel.HistoryEpochs; }
        var reader = new ByteReader(value);
        bool needsKafka4 = row switch
        {
            [0x03, (byte)'c'] => Topic.ReadSettings(ref reader).Keys.Any(TopicDefaults.BrokerNames.ContainsValue),
            [0x03, (byte)'h', ..] => true,
            [0x03, (byte)'t', ..] => !Topic.Read(StreamRows.TopicIn(row), value).Inherited.IsEmpty,
            [0x02, _, _, (byte)'e', .. var rest] => rest[sizeof(ulong)] == TopicDefaults.AgendaKind,
            [0x02, _, _, (byte)'g', ..] => GroupState.Read(value).IsConsumerProtocol,
            _ => false,
        };
        return needsKafka4 ? FeatureLevel.Kafka4 : FeatureLevel.First;
    }

    /// <summary>Adapts the rows of a restored shard.</summary>
    public static void CompleteRestore(IStoreWriter store)
    {
        TopicSync.CompleteRestore(store);
        Conversion.CompleteRestore(store);
    }

    // Only the rows of a partition lie outside slot 0.
    private static bool IsInSlot(int slot, byte kind, ReadOnlySpan<byte> rest) =>
        slot == 0 || (StreamRows.PartitionKinds.Contains(kind) && rest.Length >= 4
            && PartitionSlots.SlotOf(BinaryPrimitives.ReadUInt32BigEndian(rest)) == slot);
}
