using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>The kinds that the shared fixtures know in this project.</summary>
internal static class TestKinds
{
    /// <summary>A kind whose keyspaces may have several shards. It has the id and the level of Redis.</summary>
    public static MachineKind Sharded { get; } =
        new(3, "sharded", FeatureLevel.RedisKeyspaces, static (_, _) => new TinyMachine()) { Slots = new NoRows() };

    public static Catalog Catalog { get; } = new(Sharded, TinyMachine.Kind);

    private sealed class NoRows : ISlotLayout
    {
        public ReadOnlySpan<byte> EndOfSlots => [];

        public int? SlotOf(ReadOnlySpan<byte> row) => null;

        public SlotRange? SlotsOf(IStoreReader shard) => null;

        public bool MaySplit(IStoreReader shard) => true;
    }
}
