using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Quorate's own request, which appends batches at the offsets that they have in another cluster.</summary>
internal sealed class ImportRecordsRequest : IRequest<ImportRecordsResponse>
{
    public string Topic = "";
    public int Partition;
    public long ExpectedEnd;
    public long Start;
    public long End;
    public byte[] Records = [];

    public short ApiKey => 10000;

    public void Describe(Fields fields)
    {
        fields.String(ref Topic);
        fields.Int32(ref Partition);
        fields.Int64(ref ExpectedEnd);
        fields.Int64(ref Start);
        fields.Int64(ref End);
        fields.Bytes(ref Records);
    }
}

/// <summary>The response to <see cref="ImportRecordsRequest"/>.</summary>
internal sealed class ImportRecordsResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public long End = -1;

    public void Describe(Fields fields)
    {
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.Int64(ref End);
    }
}
