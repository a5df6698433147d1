using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Rpc.Http2;
using Quorate.Rpc.Routing;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>Who is asked, in which order, and when nobody may be asked any more.</summary>
public sealed class HolderSearchTests
{
    private readonly FakeNode _node = new() { IsAbsent = true };
    private readonly HolderSearch _search;

    public HolderSearchTests() => _search = new(_node, static () => [new NodeId(1), new NodeId(2), new NodeId(3)]);

    // Goal: after a refusal anybody may be asked; after a broken connection only if the call may be repeated; after all else nobody.
    [Theory]
    [InlineData("Declined Answered", false, "Answered", "1 2")]
    [InlineData("Declined Declined Answered", true, "Answered", "1 2 3")]
    [InlineData("Broken Answered", false, "Broken", "1")]
    [InlineData("Broken Declined Answered", true, "Answered", "1 2 3")]
    [InlineData("Declined Broken", false, "Broken", "1 2")]
    [InlineData("Crowded Answered", true, "Crowded", "1")]
    [InlineData("GivenUp Answered", true, "GivenUp", "1")]
    [InlineData("Declined Declined Declined Answered", false, "Answered", "1 2 3 pause 1")]
    public async Task Who_is_asked_depends_on_what_became_of_the_call(string ends, bool mayRepeat, string end, string asked)
    {
        var call = new Call(ends) { MayRepeat = mayRepeat };
        Assert.Equal(end, (await _search.RunAsync(call)).ToString());
        Assert.Equal(asked, string.Join(' ', call.Asked));
    }

    // Goal: who has answered is asked first, and forgotten when he refuses.
    [Fact]
    public async Task Who_answered_last_is_asked_first()
    {
        await _search.RunAsync(new Call("Declined Declined Answered"));
        var next = new Call("Answered");
        await _search.RunAsync(next);
        Assert.Equal(["3"], next.Asked);
        var other = new Call("Answered") { Keyspace = "other" };
        await _search.RunAsync(other);
        Assert.Equal(["1"], other.Asked);
        var refused = new Call("Declined Answered");
        await _search.RunAsync(refused);
        Assert.Equal(["3", "1"], refused.Asked);
        var last = new Call("Answered");
        await _search.RunAsync(last);
        Assert.Equal(["1"], last.Asked);
    }

    // A paused member never refuses, and a client may give up before the connection for calls times out.
    [Fact]
    public async Task A_member_without_a_link_is_asked_last()
    {
        await _search.RunAsync(new Call("Declined Answered"));
        _node.Disconnected = [new(2)];
        var next = new Call("Declined Declined Answered");
        await _search.RunAsync(next);
        Assert.Equal(["1", "3", "2"], next.Asked);
    }

    // Goal: groups of a keyspace are told apart, and the next question goes to the member that is named as the better one.
    [Fact]
    public async Task Each_group_has_members_of_its_own()
    {
        await _search.RunAsync(new Call("Declined Answered") { Group = new(7), Better = new(3) });
        var next = new Call("Answered") { Group = new(7) };
        await _search.RunAsync(next);
        Assert.Equal(["3"], next.Asked);
        var other = new Call("Answered") { Group = new(8) };
        await _search.RunAsync(other);
        Assert.Equal(["1"], other.Asked);
    }

    // Goal: a search ends: by the client, by the keyspace that comes, or by itself.
    [Fact]
    public async Task Nobody_is_asked_for_ever()
    {
        var endless = new Call(string.Join(' ', Enumerable.Repeat("Declined", 1000)));
        Assert.Equal(SentCallEnd.Declined, await _search.RunAsync(endless));
        Assert.InRange(endless.Asked.Count, 20, 200);
        Assert.Equal(SentCallEnd.GivenUp, await _search.RunAsync(new Call("Declined Declined Declined") { Pause = static () => false }));
        var here = new Call("Declined Declined Declined")
        {
            Pause = () =>
            {
                _node.IsAbsent = false;
                return true;
            },
        };
        Assert.Equal(SentCallEnd.None, await _search.RunAsync(here));
    }

    private sealed class Call(string ends) : IRoutedCall
    {
        private readonly Queue<SentCallEnd> _ends = new(ends.Split(' ').Select(Enum.Parse<SentCallEnd>));

        public string Keyspace { get; init; } = "default";

        public ShardId? Group { get; init; }

        public NodeId Better { get; init; }

        public bool MayRepeat { get; init; }

        public Func<bool> Pause { get; init; } = static () => true;

        public List<string> Asked { get; } = [];

        public ValueTask<SentCallEnd> TryAsync(NodeId member)
        {
            Asked.Add($"{member.Value}");
            return new(_ends.Dequeue());
        }

        public ValueTask<bool> PauseAsync()
        {
            Asked.Add("pause");
            return new(Pause());
        }
    }
}
