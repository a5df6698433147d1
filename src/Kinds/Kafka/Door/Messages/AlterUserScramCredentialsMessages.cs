using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Deletes and sets the salted passwords of users.</summary>
internal sealed class AlterUserScramCredentialsRequest : IRequest<AlterUserScramCredentialsResponse>
{
    public IReadOnlyList<Deletion> Deletions = [];
    public IReadOnlyList<Upsertion> Upsertions = [];

    public short ApiKey => 51;

    public void Describe(Fields fields)
    {
        fields.List(ref Deletions);
        fields.List(ref Upsertions);
    }

    internal sealed class Deletion : IMessage
    {
        public string User = "";
        public sbyte Mechanism;

        public void Describe(Fields fields)
        {
            fields.String(ref User);
            fields.Int8(ref Mechanism);
        }
    }

    internal sealed class Upsertion : IMessage
    {
        public string User = "";
        public sbyte Mechanism;
        public int Iterations;
        public byte[] Salt = [];
        public byte[] SaltedPassword = [];

        public void Describe(Fields fields)
        {
            fields.String(ref User);
            fields.Int8(ref Mechanism);
            fields.Int32(ref Iterations);
            fields.Bytes(ref Salt);
            fields.Bytes(ref SaltedPassword);
        }
    }
}

/// <summary>The response to <see cref="AlterUserScramCredentialsRequest"/>.</summary>
internal sealed class AlterUserScramCredentialsResponse : IMessage
{
    public IReadOnlyList<Result> Results = [];

    public void Describe(Fields fields)
    {
        fields.ThrottleTime();
        fields.List(ref Results);
    }

    internal sealed class Result : IMessage
    {
        public string User = "";
        public StreamError Error;
        public string? ErrorMessage;

        public void Describe(Fields fields)
        {
            fields.String(ref User);
            fields.Error(ref Error);
            fields.NullableString(ref ErrorMessage);
        }
    }
}
