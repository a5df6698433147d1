using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the brokers and for topics. A null list asks for all topics.</summary>
internal sealed class MetadataRequest : IRequest<MetadataResponse>
{
    public IReadOnlyList<Topic>? Topics;
    public bool AllowsTopicCreation = true;
    public bool IncludesClusterOperations;
    public bool IncludesTopicOperations;

    public short ApiKey => 3;

    public void Describe(Fields fields)
    {
        fields.NullableList(ref Topics);
        fields.From(4).Bool(ref AllowsTopicCreation);
        fields.From(8).UpTo(10).Bool(ref IncludesClusterOperations);
        fields.From(8).Bool(ref IncludesTopicOperations);
    }

    internal sealed class Topic : IMessage
    {
        public Guid Id;
        public string? Name;

        public void Describe(Fields fields)
        {
            fields.From(10).Uuid(ref Id);
            fields.NullableString(ref Name);
        }
    }
}

/// <summary>The response to <see cref="MetadataRequest"/>.</summary>
internal sealed class MetadataResponse : IMessage
{
    public IReadOnlyList<Broker> Brokers = [];
    public string? ClusterId;
    public int ControllerId = -1;
    public IReadOnlyList<Topic> Topics = [];
    public int ClusterOperations = int.MinValue;
    public StreamError Error;

    public void Describe(Fields fields)
    {
        fields.From(3).ThrottleTime();
        fields.List(ref Brokers);
        fields.From(2).NullableString(ref ClusterId);
        fields.From(1).Int32(ref ControllerId);
        fields.List(ref Topics);
        fields.From(8).UpTo(10).Int32(ref ClusterOperations);
        fields.From(13).Error(ref Error);
    }

    internal sealed class Broker : IMessage
    {
        public int Id;
        public string Host = "";
        public int Port;
        public string? Rack;

        public void Describe(Fields fields)
        {
            fields.Int32(ref Id);
            fields.String(ref Host);
            fields.Int32(ref Port);
            fields.From(1).NullableString(ref Rack);
        }
    }

    internal sealed class Topic : IMessage
    {
        public StreamError Error;
        public string? Name;
        public Guid Id;
        public bool IsInternal;
        public IReadOnlyList<Partition> Partitions = [];
        public int Operations = int.MinValue;

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref Name);
            fields.From(10).Uuid(ref Id);
            fields.From(1).Bool(ref IsInternal);
            fields.List(ref Partitions);
            fields.From(8).Int32(ref Operations);
        }
    }

    internal sealed class Partition : IMessage
    {
        public StreamError Error;
        public int Index;
        public int Leader;
        public int LeaderEpoch = -1;
        public IReadOnlyList<int> Replicas = [];
        public IReadOnlyList<int> InSync = [];
        public IReadOnlyList<int> Offline = [];

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.Int32(ref Index);
            fields.Int32(ref Leader);
            fields.From(7).Int32(ref LeaderEpoch);
            fields.List(ref Replicas);
            fields.List(ref InSync);
            fields.From(5).List(ref Offline);
        }
    }
}
