using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Engine.Tests.Transactions;

/// <summary>The order in which a standby member applies the steps of a transaction.</summary>
public sealed class StepOrderTests
{
    // Goal: a participant that replays its log after a restart lacks the part, but has not settled it.
    [Theory]
    [InlineData(6UL, false)]
    [InlineData(8UL, true)]
    public void Forget_waits_for_a_participant_that_has_not_reached_the_prepare(ulong applied, bool isInTurn)
    {
        var coordinator = new KeyValueHarness();
        var attempt = new AttemptId(Driver: 1, Sequence: 1);
        var decide = new TransactionCommand.Decide(attempt, 1, KvPart.Encode([], [KeyValueHarness.Put("a")], null))
        {
            Participants = [new(new(3), new(7))],
        };
        Assert.Equal(TransactionStatus.Done, TransactionReply.Decode(coordinator.Apply(decide.Encode().Span)).Status);

        using var participant = new EmptyShard(new(applied));
        var forget = new TransactionCommand.Forget([attempt]);
        Assert.Equal(isInTurn, StepOrder.IsInTurn(forget, coordinator.Writer, participant));
    }

    private sealed class EmptyShard(LogIndex applied) : EmptyStore, IReadView, IStandbyShards
    {
        public LogIndex AppliedIndex => applied;

        public IStoreReader Flushed => this;

        public bool IsSatisfied(
            ShardId shard, ShardDependency dependency) =>
                applied >= dependency.Applied && StepOrder.HasStep(dependency, this);

        public void Dispose()
        {
        }
    }
}
