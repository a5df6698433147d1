using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Tests.Redis;

public sealed class DoorVerbsTests
{
    [Fact]
    public void Every_command_has_somebody_who_answers_it()
    {
        string[] nobodys = [.. CommandTable.WithSubcommands.Where(static spec => !spec.IsOfMachine && DoorVerbs.Find(spec) is null && spec.Subcommands.Count == 0).Select(static spec => spec.Name)];
        Assert.Empty(nobodys);
        Assert.DoesNotContain(DoorVerbs.Names, static name => CommandTable.WithSubcommands.All(spec => spec.Name != name));
    }
}
