using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Lists the transactional ids that pass all filters.</summary>
internal sealed class ListTransactionsRequest : IRequest<ListTransactionsResponse>
{
    public IReadOnlyList<string> States = [];
    public IReadOnlyList<long> ProducerIds = [];
    public long MinDurationMs = -1;

    public short ApiKey => 66;

    public void Describe(Fields fields)
    {
        fields.List(ref States);
        fields.List(ref ProducerIds);
        fields.From(1).Int64(ref MinDurationMs);
    }
}

/// <summary>The response to <see cref="ListTransactionsRequest"/>.</summary>
internal sealed class ListTransactionsResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<string> UnknownStates = [];
    public IReadOnlyList<Transaction> Transactions = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.List(ref UnknownStates);
        fields.List(ref Transactions);
    }

    internal sealed class Transaction : IMessage
    {
        public string Id = "";
        public long ProducerId;
        public string State = "";

        public void Describe(Fields fields)
        {
            fields.String(ref Id);
            fields.Int64(ref ProducerId);
            fields.String(ref State);
        }
    }
}
