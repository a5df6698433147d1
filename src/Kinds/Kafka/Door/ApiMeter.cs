using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Apis;

namespace Quorate.Kafka.Door;

/// <summary>Counts the requests of one API. The dashboard leaves long polls out of the latency that it shows.</summary>
internal sealed class ApiMeter(KafkaApi api) : CallMeter(api.Name)
{
    /// <inheritdoc/>
    public override bool Waits => api.Waits;

    /// <inheritdoc/>
    public override bool Writes => api.Key == ProduceApi.Key;
}
