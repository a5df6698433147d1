using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>The loops of a member apply different shards at the same time.</summary>
public sealed class KindThreadTests
{
    private const int Threads = 4;
    private const int CacheBytes = 64 * 1024; // Less than the machines want.

    // The machines come from one server's kinds, so they have its listeners and share its resources.
    [Theory]
    [MemberData(nameof(KindContractTests.Kinds), MemberType = typeof(KindContractTests))]
    public async Task Shards_that_are_applied_in_parallel_equal_one_that_is_applied_alone(string name)
    {
        byte[][] commands = await RecordAsync(KindSample.All.Single(kind => kind.Name == name));
        Catalog catalog = DoorTable.NewKinds().Catalog;
        var shared = new MachineResources { KeyCache = new(CacheBytes, secret: 7) };
        ulong alone = Apply(shard: 2);

        await Threaded.RunAsync(Threads, thread =>
        {
            for (int round = 0; round < 50; round++) { Assert.Equal(alone, Apply(shard: 3 + thread)); }
        });

        Assert.Equal(CacheBytes, shared.KeyCache.Left);

        // Returns a hash of all replies and of the final state.
        ulong Apply(int shard)
        {
            IStateMachine machine = catalog.Create(catalog.Find(name)!.Id, new((ulong)shard), shared)!;
            var store = new CheckedStore(machine);
            machine.Open(store);
            StateHash hash = default;
            LogIndex index = default;
            foreach (byte[] command in commands)
            {
                var reply = new ByteWriter();
                index = index.Next;
                machine.Apply(new CommittedCommand(index, HybridTime.FromUnixMilliseconds(1), command), store, reply);
                machine.FlushBufferedWrites(store);
                hash.Add(reply.Written);
            }

            hash.Add(StateHash.Of(machine, store));
            machine.TrimMemory();
            return hash.Value;
        }
    }

    [Fact]
    public async Task Threads_neither_exceed_nor_lose_the_memory_of_key_caches()
    {
        var memory = new KeyCacheMemory(bytes: 2, secret: 7);
        await Threaded.RunAsync(Threads, _ =>
        {
            for (int i = 0; i < 500_000; i++)
            {
                if (!memory.TryTake(1)) { continue; }
                Assert.True(memory.Left >= 0);
                memory.Return(1);
            }
        });

        Assert.Equal(2, memory.Left);
    }

    private static async Task<byte[][]> RecordAsync(KindSample kind)
    {
        await using KindDoor door = await KindDoor.OpenAsync(kind);
        using KindConnection client = door.Connect();
        var ledger = new Ledger(kind);
        await ledger.BeginAsync(client);
        Answer[] answers = await ledger.AppendAsync(client, [.. Enumerable.Range(1, 12).Select(static i => 40 * i)]);
        Assert.All(answers, static answer => Assert.Equal(Answer.Done, answer));
        return [.. door.Node.Commands!];
    }
}
