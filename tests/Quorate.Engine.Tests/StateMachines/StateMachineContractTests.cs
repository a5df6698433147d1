// Goal: a state machine that was written for the first release is still told of its timers.
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

public class StateMachineContractTests
{
    [Fact]
    public void A_timer_without_a_level_is_called_as_ever()
    {
        var machine = new OfFirstRelease();
        ((IStateMachine)machine).ApplyTimer(new LogIndex(5), due: 300, FeatureLevel.Newest, new CheckedStore(machine));
        Assert.Equal((new LogIndex(5), 300L), machine.Timer);
    }

    private sealed class OfFirstRelease : IStateMachine
    {
        public (LogIndex Index, long Due) Timer { get; private set; }

        public void Open(IStoreReader store)
        {
        }

        public void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
        {
        }

        public void ApplyTimer(LogIndex index, long due, IStoreWriter store) => Timer = (index, due);

        public void FlushBufferedWrites(IStoreWriter store)
        {
        }

        public int FilterPrefixLength(ReadOnlySpan<byte> key) => key.Length;

        public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;
    }
}
