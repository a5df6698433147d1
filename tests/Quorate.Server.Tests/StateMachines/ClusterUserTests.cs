using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.StateMachines;

/// <summary>How a keyspace applies copies of the cluster's users.</summary>
public sealed class ClusterUserTests
{
    private const string Qualified = "\0app";

    private static readonly KvCommand Put = new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray());
    private static readonly CopiedUser Writer = new("app", "hash"u8.ToArray(), default, ["writers"]);
    private static readonly CopiedRole Writers = new("writers", [new("*", KeyspaceRight.ReadWrite, "k")]);

    private readonly IStateMachine _machine = Catalog.KeyValue.Create();
    private readonly CheckedStore _store;
    private LogIndex _index;

    public ClusterUserTests()
    {
        _store = new CheckedStore(_machine);
        _machine.Open(_store);
    }

    [Fact]
    public void A_copy_that_was_overtaken_is_refused()
    {
        Assert.Equal(KvRefusal.None, Copy(sequence: 1, digest: 1));
        Assert.Equal(KvRefusal.OldAuthRevision, Copy(sequence: 1, digest: 2, Writer));
        Assert.Equal(KvRefusal.None, Copy(sequence: 1, digest: 1));
        _machine.Open(_store);
        Assert.True(_machine.Access is { Sequence: 1, IsLocked: true, RequiresLogin: true } mark && mark.Digest == 1);
        Assert.Null(ClusterUsers.Find(_store, "app"));
        Assert.Equal(KvRefusal.UserNameEmpty, Apply(KvCaller.Nobody, Put));
    }

    [Fact]
    public void A_certificate_names_the_user_of_the_cluster_before_that_of_the_keyspace()
    {
        var certified = new KvCaller(KvCredential.Certificate, "app", 0);
        Apply(KvCaller.Nobody, new KvCommand.UserAdd("app", default, HasPassword: false));
        Copy(sequence: 1, digest: 1);
        Assert.Equal(KvRefusal.PermissionDenied, Apply(certified, Put));
        Copy(sequence: 2, digest: 2, Writer);
        Assert.Equal(KvRefusal.None, Apply(certified, Put));
        Assert.Equal(KvRefusal.PermissionDenied, Apply(certified, new KvCommand.RoleAdd("r")));
    }

    [Fact]
    public void A_user_of_the_keyspace_cannot_pass_for_one_of_the_cluster()
    {
        Apply(KvCaller.Nobody, new KvCommand.UserAdd(Qualified, "mine"u8.ToArray(), HasPassword: true));
        Copy(sequence: 1, digest: 1);
        var planted = new KvCaller(KvCredential.Token, Qualified, AuthQueries.State(_store).Revision);
        Copy(sequence: 2, digest: 2, Writer);
        Assert.Equal(KvRefusal.InvalidAuthToken, Apply(planted, Put));
        Assert.True(AuthQueries.Candidates(_store, Qualified) is (null, null, _));
    }

    [Theory]
    [InlineData("enable lock", false)]
    [InlineData("grant enable", false)]
    [InlineData("grant enable lock", false)]
    [InlineData("lock enable lock", true)]
    [InlineData("lock enable grant", false)]
    [InlineData("lock grant enable lock", false)]
    [InlineData("enable trust grant", true)]
    [InlineData("enable lock trust grant lock", true)]
    [InlineData("enable trust grant distrust", false)]
    public void The_clusters_users_count_where_the_lock_came_first_or_the_keyspace_has_agreed(string steps, bool counts)
    {
        var app = new KvCaller(KvCredential.Certificate, "app", 0);
        AddRoot();
        foreach (string step in steps.Split(' '))
        {
            Assert.Equal(KvRefusal.None, Take(step));
            Apply(app, Put); // The machine caches what it has found.
        }

        KvRefusal expected = counts ? KvRefusal.None : KvRefusal.PermissionDenied;
        Assert.Equal(expected, Apply(app, Put));
        _machine.Open(_store);
        Assert.Equal(expected, Apply(app, Put));
    }

    [Fact]
    public void A_keyspace_with_authentication_always_keeps_an_administrator()
    {
        AddRoot();
        Assert.Equal(
            [
                KvRefusal.None, KvRefusal.None, KvRefusal.InvalidAuthManagement, KvRefusal.None, KvRefusal.None,
                KvRefusal.ClusterLocked, KvRefusal.None, KvRefusal.RootUserMissing,
            ],
            "lock enable delete trust delete distrust grant distrust".Split(' ').Select(Take));
    }

    // Earlier releases read only format 1, and would take a narrow grant for readwrite on a prefix.
    [Theory]
    [InlineData(KeyspaceRight.ReadWrite, false, 1, FeatureLevel.First)]
    [InlineData(KeyspaceRight.Read, true, 2, FeatureLevel.NarrowGrants)]
    [InlineData(KeyspaceRight.Write, false, 2, FeatureLevel.NarrowGrants)]
    public void Only_a_narrow_grant_needs_the_new_format(KeyspaceRight right, bool isExact, int format, int level)
    {
        var grant = new KeyspaceGrant("here", right, "orders") { IsExact = isExact };
        Apply(KvCaller.Member, new KvCommand.RoleAdd("r"));
        Assert.Equal(KvRefusal.None, Apply(KvCaller.Member, new KvCommand.KeyspaceGrantSet("r", grant)));
        Assert.Equal(grant, Assert.Single(ClusterUsers.GrantsOf(_store, "r")));
        byte[] row = [7, 1, .. "gr"u8];
        Assert.True(_store.TryGet(row, out ReadOnlySpan<byte> value));
        Assert.True(Catalog.KeyValue.Dumps.IsWellFormed(row, value));
        Assert.Equal((format, level), (value[0], Catalog.KeyValue.Dumps.LevelOf(row, value)));
    }

    // Method: random changes of a source. The keyspace sometimes misses several of them.
    [Fact]
    [Trait("Category", "Long")]
    public void Copies_of_the_changed_parts_give_every_user_the_rights_of_the_source()
    {
        var source = new ClusterUserTests();
        source.AddRoot();
        source.Apply(KvCaller.Member, new KvCommand.ClusterLock(IsLocked: true));
        var random = new Random(1);
        (long largest, long whole) = (0, 0);
        for (int step = 0; step < 3000; step++)
        {
            (string user, string role) = ($"u{random.Next(300)}", $"r{random.Next(5)}");
            var grant = new KeyspaceGrant(
                random.GetItems(["*", "here", "other"], 1)[0], (KeyspaceRight)random.Next(3), $"p{random.Next(4)}");
            source.Apply(KvCaller.Member, random.Next(40) switch
            {
                0 => new KvCommand.UserDelete(user),
                1 => new KvCommand.UserRevokeRole(user, role),
                < 4 => new KvCommand.RoleAdd(role),
                < 8 => new KvCommand.KeyspaceGrantSet(role, grant),
                < 20 => new KvCommand.UserAdd(user, new byte[60], HasPassword: true),
                _ => new KvCommand.UserGrantRole(user, role),
            });
            if (step % 20 > 1) { continue; }
            var wanted = new WantedCopy(new(source._store, [0]), "here", machine: 0, isLocked: true);
            if (step % 20 == 1) { largest = Math.Max(largest, wanted.BytesAfter(_machine.Access)); }
            whole = wanted.BytesAfter(AccessVersion.None);
            if (wanted.After(_machine.Access) is not { } copy) { continue; }
            Assert.Equal(KvRefusal.None, Apply(KvCaller.Member, copy));
            Assert.Equal(Rights(name => ClusterUsers.Find(_store, name)?.Grants ?? []), Rights(GrantsInSource));
        }

        Assert.InRange(largest, 1, whole / 10);

        IEnumerable<KeyspaceGrant> GrantsInSource(string name) => AuthQueries.User(source._store, name) is { } user
            ? ClusterUsers.GrantsOf(source._store, user, isLocked: true).Where(static grant => grant.Covers("here"))
            : [];

        static string[] Rights(Func<string, IEnumerable<KeyspaceGrant>> of) =>
            [.. Enumerable.Range(0, 300).Select(static i => $"u{i}").Select(name => string.Join(' ', of(name)))];
    }

    private void AddRoot()
    {
        Apply(KvCaller.Nobody, new KvCommand.UserAdd(KvUser.Root, default, HasPassword: false));
        Apply(KvCaller.Nobody, new KvCommand.UserGrantRole(KvUser.Root, KvUser.Root));
    }

    // "grant" is a copy without the lock, so it also stands for an unlock.
    private KvRefusal Take(string step) => Apply(KvCaller.Member, step switch
    {
        "enable" => new KvCommand.AuthEnable(),
        "delete" => new KvCommand.UserDelete(KvUser.Root),
        "trust" or "distrust" => new KvCommand.TrustSet(step == "trust"),
        _ => Whole(new(_machine.Access.Sequence + 1, _index.Value, step == "lock"), Writer),
    });

    private KvRefusal Copy(ulong sequence, ulong digest, params CopiedUser[] users) =>
        Apply(KvCaller.Member, Whole(new(sequence, digest, IsLocked: true), users));

    private KvCommand.UsersCopy Whole(AccessVersion mark, params CopiedUser[] users) =>
        new(mark, _machine.Access.Digest, Parts: ulong.MaxValue, [.. users], [Writers]);

    private KvRefusal Apply(KvCaller caller, KvCommand command)
    {
        (ByteWriter plain, ByteWriter signed, ByteWriter reply) = (new(), new(), new());
        command.Encode(plain);
        KvCommand.EncodeFrom(signed, caller, plain.Written);
        _index = _index.Next;
        _machine.Apply(new CommittedCommand(_index, HybridTime.FromUnixMilliseconds(1), signed.Written), _store, reply);
        Assert.True(KvReply.TryDecode(reply.WrittenMemory, out KvReply? decoded));
        return (decoded as KvReply.Refused)?.Refusal ?? KvRefusal.None;
    }
}
