using Quorate.Core;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Tests.StateMachines;

/// <summary>How a keyspace applies copies of the cluster's users.</summary>
public sealed class ClusterUserTests
{
    private static readonly KvCommand Put = new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray());
    private static readonly ClusterUser Writer =
        new("app", "hash"u8.ToArray(), default, [new("*", KeyspaceRight.ReadWrite, "k")]);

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
        Assert.Equal(new AccessMark(1, 1, IsLocked: true) { RequiresLogin = true }, _machine.Access);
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
        Apply(KvCaller.Nobody, new KvCommand.UserAdd(Writer.QualifiedName, "mine"u8.ToArray(), HasPassword: true));
        Copy(sequence: 1, digest: 1);
        var planted = new KvCaller(KvCredential.Token, Writer.QualifiedName, AuthQueries.State(_store).Revision);
        Copy(sequence: 2, digest: 2, Writer);
        Assert.Equal(KvRefusal.InvalidAuthToken, Apply(planted, Put));
        Assert.True(AuthQueries.Candidates(_store, Writer.QualifiedName) is (null, null, _));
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
        _ => new KvCommand.UsersCopy(new(_machine.Access.Sequence + 1, _index.Value, step == "lock"), [Writer]),
    });

    private KvRefusal Copy(ulong sequence, ulong digest, params ClusterUser[] users) =>
        Apply(KvCaller.Member, new KvCommand.UsersCopy(new(sequence, digest, IsLocked: true), [.. users]));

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
