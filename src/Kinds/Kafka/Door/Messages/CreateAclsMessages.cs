using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Adds ACLs. Version 0 has only literal patterns (type 3).</summary>
internal sealed class CreateAclsRequest : IRequest<CreateAclsResponse>
{
    public IReadOnlyList<Creation> Creations = [];

    public short ApiKey => 30;

    public void Describe(Fields fields) => fields.List(ref Creations);

    internal sealed class Creation : IMessage
    {
        public sbyte ResourceType;
        public string ResourceName = "";
        public sbyte PatternType = 3;
        public string Principal = "";
        public string Host = "";
        public sbyte Operation;
        public sbyte Permission;

        public void Describe(Fields fields)
        {
            fields.Int8(ref ResourceType);
            fields.String(ref ResourceName);
            fields.From(1).Int8(ref PatternType);
            fields.String(ref Principal);
            fields.String(ref Host);
            fields.Int8(ref Operation);
            fields.Int8(ref Permission);
        }
    }
}

/// <summary>The response to <see cref="CreateAclsRequest"/>.</summary>
internal sealed class CreateAclsResponse : IMessage
{
    public IReadOnlyList<Result> Results = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Results);
    }

    internal sealed class Result : IMessage
    {
        public StreamError Error;
        public string? ErrorMessage;

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
        }
    }
}
