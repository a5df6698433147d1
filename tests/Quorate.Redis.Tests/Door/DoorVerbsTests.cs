using System.Text;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests.Door;

public sealed class DoorVerbsTests
{
    [Fact]
    public void Every_command_has_somebody_who_answers_it()
    {
        string[] nobodys = [.. CommandTable.WithSubcommands.Where(static spec => !spec.IsOfMachine && DoorVerbs.Find(spec) is null && spec.Subcommands.Count == 0).Select(static spec => spec.Name)];
        Assert.Empty(nobodys);
        Assert.DoesNotContain(DoorVerbs.Names, static name => CommandTable.WithSubcommands.All(spec => spec.Name != name));
    }

    [Theory]
    [InlineData("REPLICAOF")]
    [InlineData("SLAVEOF")]
    public async Task A_member_is_a_master_already_and_follows_no_other_server(string command) => Assert.Matches(
        @"^\+OK -ERR replication is managed by the cluster",
        await new DoorCluster().Connect(0).DoTogether($"{command} no one", $"{command} host 6379"));

    [Fact]
    public void A_command_is_found_in_either_case_and_by_no_other_bytes()
    {
        foreach (CommandSpec spec in CommandTable.All)
        {
            byte[] name = Encoding.ASCII.GetBytes(spec.Name.ToUpperInvariant());
            Assert.Same(spec, CommandTable.Find(name));
            Assert.Null(CommandTable.Find([0, .. name]));
            for (int last = 0; last <= byte.MaxValue; last++)
            {
                name[^1] = (byte)last;
                Assert.Equal(Ascii.EqualsIgnoreCase(name, spec.Name), CommandTable.Find(name) == spec);
            }
        }
    }
}
