using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Reads batches from partitions, or waits for them.</summary>
internal sealed class FetchRequest : IRequest<FetchResponse>
{
    /// <summary>The replica id of a tool that inspects a log, as in Kafka.</summary>
    public const int DebuggingConsumer = -2;

    public int ReplicaId = -1;
    public int MaxWaitMs;
    public int MinBytes;
    public int MaxBytes = int.MaxValue;
    public sbyte IsolationLevel;
    public int SessionId;
    public int SessionEpoch = -1;
    public IReadOnlyList<Topic> Topics = [];
    public IReadOnlyList<ForgottenTopic> Forgotten = [];
    public string Rack = "";

    public short ApiKey => 1;

    public void Describe(Fields fields)
    {
        fields.UpTo(14).Int32(ref ReplicaId);
        fields.Int32(ref MaxWaitMs);
        fields.Int32(ref MinBytes);
        fields.Int32(ref MaxBytes);
        fields.Int8(ref IsolationLevel);
        fields.From(7).Int32(ref SessionId);
        fields.From(7).Int32(ref SessionEpoch);
        fields.List(ref Topics);
        fields.From(7).List(ref Forgotten);
        fields.From(11).String(ref Rack);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public Guid Id;
        public IReadOnlyList<Partition> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.UpTo(12).String(ref Name);
            fields.From(13).Uuid(ref Id);
            fields.List(ref Partitions);
        }
    }

    internal sealed class Partition : IMessage
    {
        public int Index;
        public int CurrentLeaderEpoch = -1;
        public long Offset;
        public int LastFetchedEpoch = -1;
        public long LogStartOffset = -1;
        public int MaxBytes;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.From(9).Int32(ref CurrentLeaderEpoch);
            fields.Int64(ref Offset);
            fields.From(12).Int32(ref LastFetchedEpoch);
            fields.From(5).Int64(ref LogStartOffset);
            fields.Int32(ref MaxBytes);
        }
    }

    internal sealed class ForgottenTopic : IMessage
    {
        public string Name = "";
        public Guid Id;
        public IReadOnlyList<int> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.UpTo(12).String(ref Name);
            fields.From(13).Uuid(ref Id);
            fields.List(ref Partitions);
        }
    }
}

/// <summary>The response to <see cref="FetchRequest"/>.</summary>
internal sealed class FetchResponse : IMessage
{
    public StreamError Error;
    public int SessionId;
    public IReadOnlyList<Topic> Topics = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.From(7).Error(ref Error);
        fields.From(7).Int32(ref SessionId);
        fields.List(ref Topics);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public Guid Id;
        public IReadOnlyList<Partition> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.UpTo(12).String(ref Name);
            fields.From(13).Uuid(ref Id);
            fields.List(ref Partitions);
        }
    }

    internal sealed class Partition : ITaggedMessage
    {
        public int Index;
        public StreamError Error;
        public long HighWatermark;
        public long LastStableOffset;
        public long LogStartOffset = -1;
        public IReadOnlyList<Transaction>? Aborted;
        public int PreferredReadReplica = -1;
        public ReadOnlyMemory<byte> Records;
        public int DivergingEpoch = -1;
        public long DivergingEndOffset = -1;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.Error(ref Error);
            fields.Int64(ref HighWatermark);
            fields.Int64(ref LastStableOffset);
            fields.From(5).Int64(ref LogStartOffset);
            fields.NullableList(ref Aborted);
            fields.From(11).Int32(ref PreferredReadReplica);
            fields.Bytes(ref Records);
        }

        public void DescribeTags(TaggedFields tags)
        {
            sbyte ownTags = 0; // The field is a structure, which ends with its own tags.
            Fields diverging = tags.Tag(0, isSet: DivergingEndOffset != -1);
            diverging.Int32(ref DivergingEpoch);
            diverging.Int64(ref DivergingEndOffset);
            diverging.Int8(ref ownTags);
        }
    }

    internal sealed class Transaction : IMessage
    {
        public long ProducerId;
        public long FirstOffset;

        public void Describe(Fields fields)
        {
            fields.Int64(ref ProducerId);
            fields.Int64(ref FirstOffset);
        }
    }
}
