using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks for the SCRAM mechanisms of users. A null or empty list asks about all users.</summary>
internal sealed class DescribeUserScramCredentialsRequest : IRequest<DescribeUserScramCredentialsResponse>
{
    public IReadOnlyList<User>? Users;

    public short ApiKey => 50;

    public void Describe(Fields fields) => fields.NullableList(ref Users);

    internal sealed class User : IMessage
    {
        public string Name = "";

        public void Describe(Fields fields) => fields.String(ref Name);
    }
}

/// <summary>The response to <see cref="DescribeUserScramCredentialsRequest"/>.</summary>
internal sealed class DescribeUserScramCredentialsResponse : IMessage
{
    public StreamError Error;
    public string? ErrorMessage;
    public IReadOnlyList<Result> Results = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.Error(ref Error);
        fields.NullableString(ref ErrorMessage);
        fields.List(ref Results);
    }

    internal sealed class Result : IMessage
    {
        public string User = "";
        public StreamError Error;
        public string? ErrorMessage;
        public IReadOnlyList<Credential> Credentials = [];

        public void Describe(Fields fields)
        {
            fields.String(ref User);
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
            fields.List(ref Credentials);
        }
    }

    internal sealed class Credential : IMessage
    {
        public sbyte Mechanism;
        public int Iterations;

        public void Describe(Fields fields)
        {
            fields.Int8(ref Mechanism);
            fields.Int32(ref Iterations);
        }
    }
}
