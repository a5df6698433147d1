using Quorate.Kafka.Machine;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>The kinds that the shared fixtures know in this project.</summary>
internal static class TestKinds
{
    public static Catalog Catalog { get; } = new(KafkaKind.Machine);
}
