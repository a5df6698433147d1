using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Members that come, go, die and come back at random, while replicas restart.</summary>
public sealed class GroupPropertyTests
{
    // Properties: a generation has one division, and each hears its own part of it; who gives signs of life in time is never put out; offsets are those that were told last.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void Whatever_members_do_each_has_its_part(int seed)
    {
        var prng = new Prng((ulong)seed);
        var group = new GroupsHarness();
        group.Streams.Create("t", partitions: 4);
        var divisions = new Dictionary<int, Dictionary<string, string>>();
        var members = new List<Member>();
        long[] offsets = [-1, -1, -1, -1];
        int shared = 0;
        for (int step = 0; step < 1500; step++)
        {
            if (members.Count < 6 && prng.Below(20) == 0) { members.Add(new Member(group, divisions, prng.Below(3) == 0 ? $"i{step}" : null, needsId: prng.Below(2) == 0)); }
            if (members.Count > 0 && prng.Below(40) == 0) { members[prng.Below(members.Count)].ComeBack(); }
            if (members.Count > 0 && prng.Below(40) == 0) { members.RemoveAt(prng.Below(members.Count)); } // It dies, and tells nobody.
            if (members.Count > 0 && prng.Below(40) == 0)
            {
                members[^1].Leave();
                members.RemoveAt(members.Count - 1);
            }

            if (prng.Below(50) == 0) { group.Streams.Restart(); }
            foreach (Member member in members)
            {
                member.Act();
                int partition = prng.Below(4);
                if (member.Part is not null && prng.Below(5) == 0 && member.Commit(step, partition)) { offsets[partition] = step; }
            }

            shared += group.State is { Phase: GroupPhase.Stable } && members.TrueForAll(static member => member.Part is not null) ? 1 : 0;
            for (int i = 0; i < 4; i++) { Assert.Equal(offsets[i], group.OffsetOf(partition: i)); }
            group.Pass(prng.Between(1, 2_000));
        }

        Assert.True(divisions.Count > 20 && shared > 200, $"{divisions.Count} divisions and {shared} quiet steps prove too little");
    }

    // A client, as far as it knows. It acts every two seconds at least, and a session is six.
    private sealed class Member(GroupsHarness group, Dictionary<int, Dictionary<string, string>> divisions, string? instance, bool needsId)
    {
        private string _id = "";
        private int _generation;
        private JoinTicket? _joining;
        private SyncTicket? _syncing;

        /// <summary>What it works on; null while it waits for it.</summary>
        public string? Part { get; private set; }

        public void Act()
        {
            if (_joining is { } ticket) { Joined(ticket); }
            else if (_syncing is { } asked) { Synced(asked); }
            else if (Part is null) { Join(); }
            else if (Alive(group.Beat(_id, _generation, instance)) == StreamError.RebalanceInProgress) { Join(); }
        }

        public bool Commit(long offset, int partition) => Alive(group.Commit(offset, _id, _generation, partition: partition)) == StreamError.None;

        public void Leave() => group.Leave((_id, instance));

        /// <summary>The client starts anew and knows nothing. Without a name it is somebody else then.</summary>
        public void ComeBack() => (_id, _joining, _syncing, Part) = ("", null, null, null);

        private void Join()
        {
            Part = null;
            JoinTicket ticket = group.Join(_id, instance, session: 6_000, needsId: needsId);
            if (ticket.Error == StreamError.MemberIdRequired) { ticket = group.Join(ticket.Member, session: 6_000, needsId: true); }
            Assert.Equal(StreamError.None, ticket.Error);
            (_id, _joining) = (ticket.Member, ticket);
        }

        private void Joined(JoinTicket ticket)
        {
            if (group.Joined(ticket) is not { } answer) { return; }
            Assert.Equal(StreamError.None, answer.Error);
            (_joining, _generation) = (null, answer.Generation);
            Dictionary<string, string> parts = answer.Leader != _id ? [] : answer.Members.Select(static (member, part) => (member.Id, $"{part}")).ToDictionary();
            bool divides = parts.Count > 0 && group.State.Phase == GroupPhase.Syncing;
            SyncTicket asked = group.AskSync(_id, _generation, [.. parts.Select(static part => $"{part.Key}={part.Value}")]);
            if (divides && asked.Error == StreamError.None) { Assert.True(divisions.TryAdd(_generation, parts), $"generation {_generation} was divided twice"); }
            if (Alive(asked.Error) == StreamError.None) { _syncing = asked; }
        }

        private void Synced(SyncTicket asked)
        {
            if (group.Synced(asked, _id, _generation) is not { } answer) { return; }
            _syncing = null;
            if (Alive(answer.Error) == StreamError.RebalanceInProgress) { return; }
            Part = answer.Part;
            Assert.Equal(divisions[_generation].GetValueOrDefault(_id) ?? (instance is null ? "nothing" : Part), Part); // Who took a kept place again has the part under its old id.
        }

        private static StreamError Alive(StreamError error)
        {
            Assert.True(error is StreamError.None or StreamError.RebalanceInProgress, $"{error}, though it was never silent");
            return error;
        }
    }
}
