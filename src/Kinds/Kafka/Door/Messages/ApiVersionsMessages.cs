using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Messages;

/// <summary>Asks which APIs and versions the broker serves.</summary>
internal sealed class ApiVersionsRequest : IRequest<ApiVersionsResponse>
{
    public string SoftwareName = "";
    public string SoftwareVersion = "";

    public short ApiKey => 18;

    public void Describe(Fields fields)
    {
        fields.From(3).String(ref SoftwareName);
        fields.From(3).String(ref SoftwareVersion);
    }
}

/// <summary>The response to <see cref="ApiVersionsRequest"/>.</summary>
internal sealed class ApiVersionsResponse : IMessage
{
    public StreamError Error;
    public IReadOnlyList<Api> Apis = [];

    public void Describe(Fields fields)
    {
        fields.Error(ref Error);
        fields.List(ref Apis);
        fields.From(1).ThrottleTime();
    }

    internal sealed class Api : IMessage
    {
        public short Key;
        public short MinVersion;
        public short MaxVersion;

        public void Describe(Fields fields)
        {
            fields.Int16(ref Key);
            fields.Int16(ref MinVersion);
            fields.Int16(ref MaxVersion);
        }
    }
}
