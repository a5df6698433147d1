using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the ACLs that match a filter. Version 0 has only literal patterns (type 3).</summary>
internal sealed class DescribeAclsRequest : IRequest<DescribeAclsResponse>
{
    public sbyte ResourceType;
    public string? ResourceName;
    public sbyte PatternType = 3;
    public string? Principal;
    public string? Host;
    public sbyte Operation;
    public sbyte Permission;

    public short ApiKey => 29;

    public void Describe(Fields fields)
    {
        fields.Int8(ref ResourceType);
        fields.NullableString(ref ResourceName);
        fields.From(1).Int8(ref PatternType);
        fields.NullableString(ref Principal);
        fields.NullableString(ref Host);
        fields.Int8(ref Operation);
        fields.Int8(ref Permission);
    }
}

/// <summary>The response to <see cref="DescribeAclsRequest"/>.</summary>
internal sealed class DescribeAclsResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public IReadOnlyList<Resource> Resources = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.List(ref Resources);
    }

    internal sealed class Resource : IMessage
    {
        public sbyte Type;
        public string Name = "";
        public sbyte PatternType = 3;
        public IReadOnlyList<Entry> Acls = [];

        public void Describe(Fields fields)
        {
            fields.Int8(ref Type);
            fields.String(ref Name);
            fields.From(1).Int8(ref PatternType);
            fields.List(ref Acls);
        }
    }

    internal sealed class Entry : IMessage
    {
        public string Principal = "";
        public string Host = "";
        public sbyte Operation;
        public sbyte Permission;

        public void Describe(Fields fields)
        {
            fields.String(ref Principal);
            fields.String(ref Host);
            fields.Int8(ref Operation);
            fields.Int8(ref Permission);
        }
    }
}
