using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Host;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.Storage.Engine;
using Xunit;

namespace Quorate.Server.Tests.Host;

/// <summary>Whom a member has links to, by what it has applied and what it was told.</summary>
public sealed class PeerTableTests
{
    // Goal: a member that was away while others were replaced gets links to the new ones too, of which its own state does not know yet: of
    // two nodes the smaller id calls, so nobody may call it.
    [Fact]
    public void Members_that_were_told_and_are_not_applied_yet_count()
    {
        using StorageEngine store = Store(1, 2, 3);
        Assert.Equal([1ul, 2, 3], Wanted(store, []));
        Assert.Equal([1ul, 2, 3, 4], Wanted(store, [Told(1), Told(2), Told(4)]));
        Assert.Equal([1ul, 2, 3], Wanted(store, [], Told(4)));
    }

    // Goal: who was removed does not come back by what was told before.
    [Fact]
    public void Who_was_removed_stays_so()
    {
        using StorageEngine store = Store(1, 2);
        MemberStore.Remove(store, 4);
        Assert.Equal([1ul, 2], Wanted(store, [Told(1), Told(2), Told(4)]));
    }

    // Goal: a member whose peers have moved finds them; which address is the newer one it cannot know, so it tries them in turn. With a leader
    // it knows, but for a member that has moved and says so itself.
    [Fact]
    public void Addresses_that_were_told_are_tried_in_turn()
    {
        using StorageEngine store = Store(1, 2);
        var moved = new MemberRecord(2, "n2", ["http://moved:1"], []);
        Assert.Equal(["http://h2:1", "http://moved:1"], PeerTable.Wanted(store, [moved], [], isLost: true)[new NodeId(2)]!.PeerUrls);
        Assert.Equal(["http://h2:1"], PeerTable.Wanted(store, [moved], [], isLost: false)[new NodeId(2)]!.PeerUrls);
        Assert.Equal(["http://h2:1", "http://moved:1"], PeerTable.Wanted(store, [], [moved], isLost: false)[new NodeId(2)]!.PeerUrls);
    }

    // Goal: nobody becomes a member by his word. With TLS a member is who has a certificate for its host, so it may say another port and not another host.
    [Theory]
    [InlineData("http://a:1", "http://b:2", false, true)]
    [InlineData("", "http://b:2", false, true)]
    [InlineData("http://a:1", "nonsense", false, false)]
    [InlineData("https://a:1", "https://a:2", true, true)]
    [InlineData("https://a:1", "https://b:1", true, false)]
    [InlineData("https://a:1", "http://a:1", false, false)]
    [InlineData("", "https://b:1", true, false)]
    public void A_member_is_believed_where_it_says_it_is_unless_that_lets_others_in(string known, string said, bool usesTls, bool isBelieved) =>
        Assert.Equal(isBelieved, PeerTable.MayBeAt(new MemberRecord(2, "n2", [known], []), [said], usesTls));

    private static IEnumerable<ulong> Wanted(StorageEngine store, ImmutableArray<MemberRecord> told, params MemberRecord[] introduced) =>
        PeerTable.Wanted(store, told, introduced, isLost: false).Keys.Select(static node => node.Value).Order();

    private static MemberRecord Told(ulong id) => new(id, $"n{id}", [$"http://h{id}:1"], []);

    private static StorageEngine Store(params ulong[] members)
    {
        var disk = new SimDisk();
        disk.CreateDirectory("e");
        StorageEngine store = StorageEngine.Open(disk, "e", new EngineOptions(), new EngineKeys(static key => key.Length, static _ => null), new BlockCache(1 << 20));
        var record = new ByteWriter();
        HostRecords.WriteMembership(
            record, Membership.Of(members.Select(static id => new ReplicaId(id))), members.ToDictionary(static id => new ReplicaId(id), static id => new NodeId(id)));
        store.Put(HostRecords.MembershipKey, record.Written);
        foreach (ulong id in members) { MemberStore.Write(store, Told(id)); }
        return store;
    }
}
