using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Deletes the ACLs that match filters, each of which has the fields of DescribeAcls.</summary>
internal sealed class DeleteAclsRequest : IRequest<DeleteAclsResponse>
{
    public IReadOnlyList<DescribeAclsRequest> Filters = [];

    public short ApiKey => 31;

    public void Describe(Fields fields) => fields.List(ref Filters);
}

/// <summary>The response to <see cref="DeleteAclsRequest"/>.</summary>
internal sealed class DeleteAclsResponse : IMessage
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
        public IReadOnlyList<Match> Matches = [];

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
            fields.List(ref Matches);
        }
    }

    internal sealed class Match : IMessage
    {
        public StreamError Error;
        public string? ErrorMessage;
        public sbyte ResourceType;
        public string ResourceName = "";
        public sbyte PatternType = 3;
        public string Principal = "";
        public string Host = "";
        public sbyte Operation;
        public sbyte Permission;

        public void Describe(Fields fields)
        {
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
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
