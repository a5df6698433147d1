using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the brokers (endpoint type 1) or the controllers (2).</summary>
internal sealed class DescribeClusterRequest : IRequest<DescribeClusterResponse>
{
    public bool IncludesOperations;
    public sbyte EndpointType = 1;
    public bool IncludesFenced;

    public short ApiKey => 60;

    public void Describe(Fields fields)
    {
        fields.Bool(ref IncludesOperations);
        fields.From(1).Int8(ref EndpointType);
        fields.From(2).Bool(ref IncludesFenced);
    }
}

/// <summary>The response to <see cref="DescribeClusterRequest"/>.</summary>
internal sealed class DescribeClusterResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public sbyte EndpointType = 1;
    public string ClusterId = "";
    public int ControllerId = -1;
    public IReadOnlyList<Broker> Brokers = [];
    public int Operations = int.MinValue;

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.From(1).Int8(ref EndpointType);
        fields.String(ref ClusterId);
        fields.Int32(ref ControllerId);
        fields.List(ref Brokers);
        fields.Int32(ref Operations);
    }

    internal sealed class Broker : IMessage
    {
        public int Id;
        public string Host = "";
        public int Port;
        public string? Rack;
        public bool IsFenced;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Id);
            fields.String(ref Host);
            fields.Int32(ref Port);
            fields.NullableString(ref Rack);
            fields.From(2).Bool(ref IsFenced);
        }
    }
}
