using Quorate.Admin;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.S3;

public sealed class ChunkHoldTests
{
    [Fact]
    public async Task A_hold_outlasts_its_last_renewal_by_ten_minutes()
    {
        (IndexHarness index, FakeTime time) = (new(), new());
        var door = new Door(index);
        index.Put("k", index.Chunked());
        await using ChunkHold hold = await ChunkHold.TakeAsync(door, default, time);
        index.Delete("k");
        for (int minute = 1; minute <= 30; minute++)
        {
            index.Pass(TimeSpan.FromMinutes(1));
            time.Advance(TimeSpan.FromMinutes(1));
            await Eventually.TrueAsync(() => door.Holds == 1 + minute);
        }

        // The backup's member stands still.
        index.Pass(TimeSpan.FromSeconds(599));
        Assert.Empty(index.Trash);
        index.Pass(TimeSpan.FromSeconds(1));
        Assert.Single(index.Trash);
    }

    private sealed class Door(IndexHarness index) : IChunkDoor
    {
        private int _holds;

        public int Holds => Volatile.Read(ref _holds);

        public Task<bool> HoldAsync(ShardId keyspace, ulong id, TimeSpan time, CancellationToken stop)
        {
            index.Ok(new HoldForBackup(id, time));
            Interlocked.Increment(ref _holds);
            return Task.FromResult(true);
        }

        public Task ReadAsync(ShardId keyspace, ExternalChunk chunk, Memory<byte> bytes, CancellationToken stop) =>
            throw new NotSupportedException();

        public Task<ExternalChunk> WriteAsync(
            ShardId keyspace, ExternalChunk chunk, uint attempt, ReadOnlyMemory<byte> bytes, CancellationToken stop) =>
            throw new NotSupportedException();

        public Task<List<MissingChunks>> CountMissingAsync(RecoveryPlan plan, CancellationToken stop) =>
            throw new NotSupportedException();
    }
}
