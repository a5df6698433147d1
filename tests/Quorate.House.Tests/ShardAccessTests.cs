using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>A kind's door leaves forwarding and the inline caller to the shard client.</summary>
public sealed partial class ShardAccessTests
{
    public static TheoryData<string> Kinds => [.. Repository.Kinds];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void No_door_forwards_a_request_or_names_the_caller_itself(string kind)
    {
        string[] files = [.. Repository.Sources($"src/Kinds/{kind}/Door")];
        string[] uses =
        [
            .. from file in files
               from use in Bypass().Matches(File.ReadAllText(Repository.Path(file)))
               select $"{file}: {use.Value}",
        ];
        Assert.NotEmpty(files);
        Assert.True(uses.Length == 0, $"Use ShardClient with a ShardQuery instead of:\n{string.Join('\n', uses)}");
    }

    [Theory]
    [InlineData("DoorThread.Caller = this;")]
    [InlineData("using var scope = new CallerScope(this);")]
    [InlineData("if (node.ShardCalls is not { } calls) { return; }")]
    [InlineData("var request = new ShardRequest(name, shard, bytes, true);")]
    [InlineData("await client.ForwardAsync(shard, bytes, null, stop);")]
    public void The_check_finds_each_bypass(string line) => Assert.Matches(Bypass(), line);

    [GeneratedRegex(@"\b(DoorThread\.Caller|CallerScope|I?ShardCalls|ShardRequest)\b|\.ForwardAsync\(")]
    private static partial Regex Bypass();
}
