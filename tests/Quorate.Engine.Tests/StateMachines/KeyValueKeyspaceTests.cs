// Goal: the rules for keyspaces, and what of them is stored for ever.
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Fixtures.KeyValueHarness;

namespace Quorate.Engine.Tests.StateMachines;

public class KeyValueKeyspaceTests
{
    private readonly KeyValueHarness _kv = new();

    [Fact]
    public void A_keyspace_is_made_once_and_its_shard_is_never_given_again()
    {
        Assert.Equal("keyspace 2, quota 0@1", _kv.Do(new KvCommand.KeyspaceCreate("a", 0)));
        Assert.Equal("KeyspaceExists@1", _kv.Do(new KvCommand.KeyspaceCreate("a", 7)));
        Assert.Equal("keyspace 3, quota 7@1", _kv.Do(new KvCommand.KeyspaceCreate("b", 7)));
        Assert.Equal("keyspace 3, quota 8@1", _kv.Do(new KvCommand.KeyspaceUpdate("b", 8)));
        Assert.Equal("keyspace 3, quota 8@1", _kv.Do(new KvCommand.KeyspaceDelete("b")));
        Assert.Equal("KeyspaceNotFound@1", _kv.Do(new KvCommand.KeyspaceDelete("b")));
        Assert.Equal("KeyspaceNotFound@1", _kv.Do(new KvCommand.KeyspaceUpdate("b", 8)));
        Assert.Equal("keyspace 4, quota 0@1", _kv.Do(new KvCommand.KeyspaceCreate("b", 0)));
        Assert.Equal("put@2", _kv.Do(Put("a"))); // Keyspaces make no revisions.
    }

    [Theory]
    [InlineData("", "KeyspaceName")]
    [InlineData("A", "KeyspaceName")]
    [InlineData("-a", "KeyspaceName")]
    [InlineData(".", "KeyspaceName")]
    [InlineData("..", "KeyspaceName")]
    [InlineData("a/b", "KeyspaceName")]
    [InlineData("a b", "KeyspaceName")]
    [InlineData("é", "KeyspaceName")]
    [InlineData("a123456789012345678901234567890123456789012345678901234567890123", "KeyspaceName")]
    [InlineData("a12345678901234567890123456789012345678901234567890123456789012", "keyspace 2, quota 0")]
    [InlineData("0.a_b-c", "keyspace 2, quota 0")]
    [InlineData("default", "KeyspaceExists")]
    public void A_name_is_good_in_a_path_and_a_header(string name, string answer) =>
        Assert.Equal(answer + "@1", _kv.Do(new KvCommand.KeyspaceCreate(name, 0)));

    [Fact]
    public void The_default_keyspace_and_quotas_below_nothing_are_refused()
    {
        Assert.Equal("KeyspaceIsDefault@1", _kv.Do(new KvCommand.KeyspaceDelete("default")));
        Assert.Equal("KeyspaceIsDefault@1", _kv.Do(new KvCommand.KeyspaceUpdate("default", 1)));
        Assert.Equal("KeyspaceQuota@1", _kv.Do(new KvCommand.KeyspaceCreate("a", -1)));
        _kv.Do(new KvCommand.KeyspaceCreate("a", 1));
        Assert.Equal("KeyspaceQuota@1", _kv.Do(new KvCommand.KeyspaceUpdate("a", -1)));
    }

    [Fact]
    public void There_are_at_most_so_many()
    {
        _kv.Level = FeatureLevel.ManyKeyspaces - 1;
        for (int i = 0; i < KeyspaceRules.MaxKeyspacesBefore; i++) { _kv.Do(new KvCommand.KeyspaceCreate($"k{i}", 0)); }
        Assert.Equal("TooManyKeyspaces@1", _kv.Do(new KvCommand.KeyspaceCreate("one-more", 0)));
        _kv.Do(new KvCommand.KeyspaceDelete("k500"));
        Assert.Equal("keyspace 1002, quota 0@1", _kv.Do(new KvCommand.KeyspaceCreate("one-more", 0)));
        _kv.Level = FeatureLevel.ManyKeyspaces;
        KvCommand many = new KvCommand.KeyspaceCreate("many", 0) { Machine = TestKinds.Sharded.Id, Groups = KeyspaceRules.MaxKeyspaces - KeyspaceRules.MaxKeyspacesBefore };
        Assert.StartsWith("keyspace 1003,", _kv.Do(many), StringComparison.Ordinal);
        Assert.Equal("TooManyKeyspaces@1", _kv.Do(new KvCommand.KeyspaceCreate("another", 0)));
    }

    // Goal: what a host reads is what the store holds, also after a restart or a snapshot; it changes as an object only if its content does.
    [Fact]
    public void The_list_survives_a_restart()
    {
        Assert.Same(KeyspaceList.Empty, _kv.Machine.Keyspaces);
        ImmutableArray<ReplicaLocation> voters = [new(new(5), new(6)), new(new(7), new(8))];
        Apply(new KvCommand.KeyspaceCreate("b", 9), voters);
        Apply(new KvCommand.KeyspaceCreate("a", 0), voters);
        Apply(new KvCommand.KeyspaceCreate("c", 0), voters);
        Apply(new KvCommand.KeyspaceDelete("c"), voters);
        KeyspaceList before = _kv.Machine.Keyspaces;
        Apply(Put("k"), voters);
        Apply(new KvCommand.KeyspaceDelete("c"), voters);
        Assert.Same(before, _kv.Machine.Keyspaces);

        foreach (KeyspaceList list in new[] { before, new KeyValueHarness(new KeyValueMachine(new(1_000_000, secret: 1)), _kv.Writer).Machine.Keyspaces, KeyspaceBook.ReadAll(_kv.Writer) })
        {
            Assert.Equal(["a", "b"], list.All.Select(keyspace => keyspace.Name));
            Assert.Equal(new ShardId(5), list.Next);
            Keyspace b = list.Find("b")!;
            Assert.Equal((new ShardId(2), 1, 9L), (b.Shard, b.Machine, b.QuotaBytes));
            Assert.Equal(voters, b.Voters);
            Assert.Same(b, list.Find(new ShardId(2)));
            Assert.Null(list.Find(new ShardId(4)));
            Assert.Equal([false, false, false, true, false], Enumerable.Range(1, 5).Select(shard => list.IsDeleted(new((ulong)shard))));
        }
    }

    [Fact]
    public void Keyspaces_are_part_of_the_state_that_replicas_compare()
    {
        ulong empty = _kv.Hash;
        _kv.Do(new KvCommand.KeyspaceCreate("a", 0));
        ulong created = _kv.Hash;
        _kv.Do(new KvCommand.KeyspaceUpdate("a", 1));
        ulong updated = _kv.Hash;
        _kv.Do(new KvCommand.KeyspaceDelete("a"));
        Assert.Equal(4, new HashSet<ulong> { empty, created, updated, _kv.Hash }.Count); // A deletion leaves the counter.
    }

    // Goal: no member stops at a keyspace of a kind that it does not know, and all judge alike: by the level of the entry.
    [Fact]
    public void A_keyspace_is_of_a_kind_that_all_members_know()
    {
        KvCommand create = new KvCommand.KeyspaceCreate("a", 5) { Machine = TinyMachine.Kind.Id };
        Assert.Equal("015D630161" + "0A", Hex(create.Encode));
        _kv.Level = TinyMachine.Kind.Level - 1;
        Assert.Equal("KeyspaceKind@1", _kv.Do(create));
        _kv.Level = TinyMachine.Kind.Level;
        Assert.Equal("KeyspaceKind@1", _kv.Do(new KvCommand.KeyspaceCreate("a", 0) { Machine = 98 }));
        Assert.Equal("keyspace 2, quota 5@1", _kv.Do(create));
        Assert.Equal(TinyMachine.Kind.Id, KeyspaceBook.ReadAll(_kv.Writer).Find("a")!.Machine);
        _kv.Level = FeatureLevel.First;
        Assert.Equal("keyspace 3, quota 0@1", _kv.Do(new KvCommand.KeyspaceCreate("b", 0)));
    }

    // Goal: the groups of a keyspace have all slots, each once, and shards that nobody else gets; all go with it. Other kinds, and members that do not know it, have none.
    [Fact]
    public void Keys_of_a_keyspace_are_spread_over_groups()
    {
        KvCommand create = new KvCommand.KeyspaceCreate("a", 5) { Machine = TestKinds.Sharded.Id, Groups = 3 };
        Assert.Equal("015F03030161" + "0A", Hex(create.Encode));
        _kv.Level = FeatureLevel.ShardedKeyspaces - 1;
        Assert.Equal("KeyspaceKind@1", _kv.Do(create));
        _kv.Level = FeatureLevel.ShardedKeyspaces;
        Assert.Equal("KeyspaceKind@1", _kv.Do(new KvCommand.KeyspaceCreate("a", 0) { Groups = 3 }));
        Assert.Equal("TooManyKeyspaces@1", _kv.Do(new KvCommand.KeyspaceCreate("a", 0) { Machine = TestKinds.Sharded.Id, Groups = KeyspaceRules.MaxKeyspaces + 1 }));
        KeyspaceList before = _kv.Machine.Keyspaces;
        Assert.Equal("keyspace 2, quota 5@1", _kv.Do(create));
        Assert.Equal("keyspace 5, quota 0@1", _kv.Do(new KvCommand.KeyspaceCreate("b", 0)));
        Assert.Equal([2UL, 3, 4, 5], _kv.Machine.Keyspaces.ChangedSince(before)!.Select(static shard => shard.Value));
        foreach (KeyspaceList list in new[] { _kv.Machine.Keyspaces, KeyspaceBook.ReadAll(_kv.Writer) })
        {
            Keyspace a = list.Find("a")!;
            Assert.Equal([new(new(2), new(0, 5460)), new(new(3), new(5461, 10921)), new(new(4), new(10922, 16383))], a.Groups);
            Assert.Equal([2UL, 3, 4, 5], list.Shards.Select(static shard => shard.Value));
            Assert.Equal([2UL, 2, 3, 3, 4, 4], new[] { 0, 5460, 5461, 10921, 10922, 16383 }.Select(slot => a.ShardOf(slot).Value));
            Assert.Same(a, list.Find(new ShardId(4)));
        }

        Assert.Equal("KeyspaceKind@1", _kv.Do(new KvCommand.KeyspaceTell("a", IsTold: true)));
        _kv.Do(new KvCommand.KeyspaceUpdate("a", 7));
        Assert.Equal(3, KeyspaceBook.ReadAll(_kv.Writer).Find("a")!.Groups.Length);
        _kv.Do(new KvCommand.KeyspaceDelete("a"));
        Assert.Equal([true, true, true, false], Enumerable.Range(2, 4).Select(shard => _kv.Machine.Keyspaces.IsDeleted(new((ulong)shard))));
    }

    // Goal: only an operator's word tells a keyspace's changes, the first shard's too; a later keyspace of the same name begins closed.
    [Fact]
    public void Changes_are_told_where_somebody_has_said_so()
    {
        _kv.Do(new KvCommand.KeyspaceCreate("a", 0));
        Assert.Empty(_kv.Machine.Keyspaces.CdcKeyspaces);
        ulong before = _kv.Hash;
        Assert.Equal("keyspace 1, quota 0@1", _kv.Do(new KvCommand.KeyspaceTell("default", IsTold: true)));
        Assert.Equal("keyspace 2, quota 0@1", _kv.Do(new KvCommand.KeyspaceTell("a", IsTold: true)));
        Assert.Equal("KeyspaceNotFound@1", _kv.Do(new KvCommand.KeyspaceTell("b", IsTold: true)));
        Assert.NotEqual(before, _kv.Hash);
        _kv.Do(new KvCommand.KeyspaceUpdate("a", 7));
        foreach (KeyspaceList list in new[] { _kv.Machine.Keyspaces, KeyspaceBook.ReadAll(_kv.Writer) }) { Assert.Equal(["a", "default"], list.CdcKeyspaces); }
        _kv.Do(new KvCommand.KeyspaceDelete("a"));
        _kv.Do(new KvCommand.KeyspaceCreate("a", 0));
        Assert.Equal(["default"], KeyspaceBook.ReadAll(_kv.Writer).CdcKeyspaces);
        _kv.Do(new KvCommand.KeyspaceTell("default", IsTold: false));
        Assert.Empty(KeyspaceBook.ReadAll(_kv.Writer).CdcKeyspaces);
    }

    // Goal: members of an older build never meet the record.
    [Fact]
    public void Changes_are_told_once_all_members_know_of_it()
    {
        _kv.Level = FeatureLevel.ChangeTopics - 1;
        Assert.Equal("KeyspaceKind@1", _kv.Do(new KvCommand.KeyspaceTell("default", IsTold: true)));
        Assert.Same(KeyspaceList.Empty, KeyspaceBook.ReadAll(_kv.Writer));
    }

    // Goal: formats that are stored never change.
    [Fact]
    public void Bytes_of_commands_replies_and_records()
    {
        Assert.Equal("015A016101", Hex(new KvCommand.KeyspaceCreate("a", -1).Encode));
        Assert.Equal("015B016102", Hex(new KvCommand.KeyspaceUpdate("a", 1).Encode));
        Assert.Equal("015C0161", Hex(new KvCommand.KeyspaceDelete("a").Encode));
        Assert.Equal("015E016101", Hex(new KvCommand.KeyspaceTell("a", IsTold: true).Encode));
        Assert.Equal("015A020608", Hex(new KvReply.Keyspace(4, 2, 3).Encode));
        Apply(new KvCommand.KeyspaceCreate("ab", 3), [new(new(5), new(6))]);
        Assert.True(_kv.Writer.TryGet([0x0F], out ReadOnlySpan<byte> counter));
        Assert.Equal("0103", Convert.ToHexString(counter));
        Assert.True(_kv.Writer.TryGet([0x10, (byte)'a', (byte)'b'], out ReadOnlySpan<byte> record));
        Assert.Equal("0102010301" + "0500000000000000" + "0600000000000000", Convert.ToHexString(record));
    }

    [Fact]
    public void A_deletion_gives_back_space_and_the_others_do_not()
    {
        Assert.Equal(CommandUrgency.FreesSpace, UrgencyOf(new KvCommand.KeyspaceDelete("a")));
        Assert.Equal(CommandUrgency.FreesSpace, UrgencyOf(new KvCommand.KeyspaceUpdate("a", 1)));
        Assert.Equal(CommandUrgency.Ordinary, UrgencyOf(new KvCommand.KeyspaceCreate("a", 0)));
    }

    private CommandUrgency UrgencyOf(KvCommand command)
    {
        var payload = new ByteWriter();
        command.Encode(payload);
        return _kv.Machine.UrgencyOf(payload.Written);
    }

    private void Apply(KvCommand command, ImmutableArray<ReplicaLocation> voters)
    {
        (ByteWriter payload, ByteWriter reply) = (new(), new());
        command.Encode(payload);
        _kv.Machine.Apply(new CommittedCommand(new LogIndex(1), default, payload.Written, voters: voters), _kv.Writer, reply);
        _kv.Machine.FlushBufferedWrites(_kv.Writer);
    }

    private static string Hex(Action<ByteWriter> encode)
    {
        var writer = new ByteWriter();
        encode(writer);
        return Convert.ToHexString(writer.Written);
    }
}
