using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the state of transactional ids.</summary>
internal sealed class DescribeTransactionsRequest : IRequest<DescribeTransactionsResponse>
{
    public IReadOnlyList<string> TransactionalIds = [];

    public short ApiKey => 65;

    public void Describe(Fields fields) => fields.List(ref TransactionalIds);
}

/// <summary>The response to <see cref="DescribeTransactionsRequest"/>.</summary>
internal sealed class DescribeTransactionsResponse : IMessage
{
    public IReadOnlyList<Transaction> Transactions = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Transactions);
    }

    internal sealed class Transaction : IMessage
    {
        public StreamError Error;
        public string Id = "";
        public string State = "";
        public int TimeoutMs;
        public long StartTime;
        public long ProducerId;
        public short ProducerEpoch;
        public IReadOnlyList<TopicPartitions> Topics = [];

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.String(ref Id);
            fields.String(ref State);
            fields.Int32(ref TimeoutMs);
            fields.Int64(ref StartTime);
            fields.Int64(ref ProducerId);
            fields.Int16(ref ProducerEpoch);
            fields.List(ref Topics);
        }
    }
}
