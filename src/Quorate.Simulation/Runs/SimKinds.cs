using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Simulation;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>What runs need of a kind of machine beside the machine.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Idle">A command that changes nothing, since the histories of the clients must explain all that is in the store.</param>
/// <param name="Workload">Clients of a keyspace of this kind, and the model that judges them; a new object each time.</param>
internal sealed record SimKind(MachineKind Kind, ReadOnlyMemory<byte> Idle, Func<ShardId, Prng, SimWorkload> Workload);

/// <summary>All kinds that can be simulated. To add one: a workload, and a line here.</summary>
internal static class SimKinds
{
    public static readonly ImmutableArray<SimKind> All =
    [
        new(Catalog.KeyValue, Encoded(new KvCommand.Txn([], [], [])), static (shard, random) => new EtcdWorkload
        {
            Shard = shard, Clients = 2 + random.Below(3), Keys = 1 + random.Below(6), PaddingBytes = random.Below(500),
        }),
        new(Catalog.Redis, RedisRegisters.Command("PING"), static (shard, random) => new RegisterWorkload
        {
            Shard = shard, Store = new RedisRegisters(), Clients = 2 + random.Below(6), Keys = 1 + random.Below(4), PaddingBytes = random.Below(500),
        }),
        new(Catalog.Kafka, Written(static to => DeleteTopic.Write(to, "none")), static (shard, random) => new KafkaProducerWorkload
        {
            Shard = shard, Clients = 2 + random.Below(6), Keys = 1 + random.Below(3),
        }),
    ];

    /// <summary>The line of a kind.</summary>
    public static SimKind Of(int machine) => All.Single(known => known.Kind.Id == machine);

    private static byte[] Encoded(KvCommand command) => Written(command.Encode);

    private static byte[] Written(Action<ByteWriter> write)
    {
        var writer = new ByteWriter();
        write(writer);
        return writer.ToArray();
    }
}
