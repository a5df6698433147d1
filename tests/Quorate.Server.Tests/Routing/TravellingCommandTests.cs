using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>What a client is told whose command was under way when its replica left.</summary>
public sealed class TravellingCommandTests
{
    // Goal: a reply ends the search; a refusal is told only if no member can have done the command, this one included.
    [Theory]
    [InlineData(false, "Done", "Done")]
    [InlineData(true, "NoLeader Done", "Done")]
    [InlineData(false, "NoLeader TooBusy", "TooBusy")]
    [InlineData(true, "NoLeader TooBusy", "Unknown")]
    [InlineData(false, "Unknown NoLeader", "Unknown")]
    [InlineData(false, "lost NoLeader", "Unknown")]
    [InlineData(false, "lost Done", "Done")]
    [InlineData(false, "", "NoShard")]
    [InlineData(true, "", "Unknown")]
    public async Task What_may_have_happened_is_never_refused(bool wasSent, string answers, string told)
    {
        var command = new TravellingCommand(new FakeNode(), new OrphanedProposal(FakeNode.Shard, new CommandIdentity(7, 1, new LogIndex(3)), wasSent, default));
        var end = SentCallEnd.Declined;
        foreach (string answer in answers.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            Assert.Equal(SentCallEnd.Declined, end); // Else nobody is asked any more.
            if (answer == "lost") { command.Lose(); }
            else { end = command.Take(new ProposeResult(Enum.Parse<RequestOutcome>(answer), default)); }
        }

        Assert.Equal(told, (await command.EndAsync(end, TestContext.Current.CancellationToken)).Outcome.ToString());
    }
}
