using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Appends one batch to each of several partitions.</summary>
internal sealed class ProduceRequest : IRequest<ProduceResponse>
{
    public string? TransactionalId;
    public short Acks = -1;
    public int TimeoutMs;
    public IReadOnlyList<Topic> Topics = [];

    public short ApiKey => 0;

    public void Describe(Fields fields)
    {
        fields.From(3).NullableString(ref TransactionalId);
        fields.Int16(ref Acks);
        fields.Int32(ref TimeoutMs);
        fields.List(ref Topics);
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public IReadOnlyList<Partition> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.List(ref Partitions);
        }
    }

    internal sealed class Partition : IMessage
    {
        public int Index;
        public ReadOnlyMemory<byte> Records;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.Bytes(ref Records);
        }
    }
}

/// <summary>The response to <see cref="ProduceRequest"/>.</summary>
internal sealed class ProduceResponse : IMessage
{
    public IReadOnlyList<Topic> Topics = [];

    public void Describe(Fields fields)
    {
        fields.List(ref Topics);
        fields.From(1).ThrottleTime();
    }

    internal sealed class Topic : IMessage
    {
        public string Name = "";
        public IReadOnlyList<Partition> Partitions = [];

        public void Describe(Fields fields)
        {
            fields.String(ref Name);
            fields.List(ref Partitions);
        }
    }

    internal sealed class Partition : IMessage
    {
        public int Index;
        public StreamError Error;
        public long BaseOffset = -1;
        public long LogAppendTime = -1;
        public long LogStartOffset = -1;
        public IReadOnlyList<RecordError> RecordErrors = [];
        public string? ErrorMessage;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.Error(ref Error);
            fields.Int64(ref BaseOffset);
            fields.From(2).Int64(ref LogAppendTime);
            fields.From(5).Int64(ref LogStartOffset);
            fields.From(8).List(ref RecordErrors);
            fields.From(8).NullableString(ref ErrorMessage);
        }
    }

    internal sealed class RecordError : IMessage
    {
        public int Index;
        public string? Message;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Index);
            fields.NullableString(ref Message);
        }
    }
}
