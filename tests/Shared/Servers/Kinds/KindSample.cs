using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.AccessKeys;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>What an ordinary client of a protocol concludes from the reply to a write.</summary>
internal enum Answer
{
    Done,
    Refused,
    Unknown,
}

/// <summary>One command or request type that a door serves.</summary>
/// <param name="Name">Its label <c>call</c> in metrics.</param>
/// <param name="Row">Text of its row in docs/protocols/; null if the door knows it only to refuse it.</param>
/// <param name="IsBeforeLogin">True if the protocol serves it to anonymous clients, so that they can log in.</param>
internal sealed record KindVerb(string Name, string? Row, bool IsBeforeLogin = false)
{
    /// <summary>The page with its row, if that is not the kind's reference.</summary>
    public string? Page { get; init; }
}

/// <summary>
/// The requests with which <c>KindContractTests</c> drives one kind. They use the keyspace as one list of
/// values. A method lets the <see cref="IOException"/> of a closed connection pass.
/// </summary>
internal abstract class KindSample
{
    /// <summary>One instance of every class that derives from this one.</summary>
    public static ImmutableArray<KindSample> All { get; } =
    [
        .. typeof(KindSample).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(KindSample)))
            .Select(static type => (KindSample)Activator.CreateInstance(type)!),
    ];

    /// <summary>The name of the kind.</summary>
    public abstract string Name { get; }

    /// <summary>True if the protocol promises that the writes of one connection take effect in order.</summary>
    public abstract bool KeepsOrder { get; }

    /// <summary>The page in docs/protocols/ that has a row for each verb.</summary>
    public virtual string Reference => $"{Name}-reference.md";

    /// <summary>The prefix of a grant that covers the list.</summary>
    public virtual string ListPrefix => "list";

    /// <summary>The exact name of a grant that covers the list; null if the list has many names.</summary>
    public virtual string? ListName => "list";

    /// <summary>An operation of a transaction that writes to the list; null if the kind takes no part in one.</summary>
    public virtual string? TransactionWrite => null;

    /// <summary>True if its door repeats a command of unknown outcome, which the machine then recognizes.</summary>
    public virtual bool RetriesUnknownOutcomes => false;

    /// <summary>True if its door streams large values to and from volumes, and so never holds a whole one.</summary>
    public bool HasVolumes => DoorTable.Kinds.Catalog.Find(Name)!.Volumes is not null;

    /// <summary>True if its keyspaces can be sharded.</summary>
    public bool HasSlots => DoorTable.Kinds.Catalog.Find(Name)!.Slots is not null;

    /// <summary>The shapes of its keyspaces. Default: those that its descriptor allows.</summary>
    public virtual IEnumerable<KindShape> Shapes => KindShape.Of(this, DoorTable.Kinds.Catalog.Find(Name)!);

    /// <summary>All verbs, taken from the door's own table.</summary>
    public abstract IEnumerable<KindVerb> Verbs { get; }

    /// <summary>The first bytes of commands that have no fields: a machine may apply them whatever follows.</summary>
    public virtual IEnumerable<byte> CommandsWithoutFields => [];

    /// <summary>How the rows begin in which members advertise their addresses; empty if there are none.</summary>
    public virtual ReadOnlySpan<byte> AddressRows => [];

    /// <summary>How the rows begin, in hex, that a sharded keyspace rewrites to agree after a restore.</summary>
    public virtual string[] ResyncedRows => [];

    /// <summary>How the row begins, in hex, that every restore adds for the door; null if there is none.</summary>
    public virtual string? RestoreMark => null;

    /// <summary>False if a restore changes the hash, which covers that row and the ids of volumes.</summary>
    public bool KeepsHash => !HasVolumes && RestoreMark is null;

    /// <summary>Returns the rows of a dump, without the <see cref="RestoreMark"/>.</summary>
    public IEnumerable<string> WithoutMark(IEnumerable<string> rows) =>
        rows.Where(row => RestoreMark is null || !row.StartsWith(RestoreMark, StringComparison.Ordinal));

    /// <summary>Returns the door of a keyspace on each simulated member, and opens them on the first call.</summary>
    public abstract IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard);

    /// <summary>Creates the list if it must exist before the first write. False: the caller tries again.</summary>
    public virtual Task<bool> PrepareAsync(KindConnection connection) => Task.FromResult(true);

    /// <summary>Appends each value with a request of its own, pipelined if <see cref="KeepsOrder"/>.</summary>
    public abstract IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values);

    /// <summary>Writes beside the list, in a slot that a number selects. False: the caller tries again.</summary>
    public virtual Task<bool> WriteElsewhereAsync(KindConnection connection, int place, string value) =>
        throw new NotSupportedException($"{Name} keyspaces have no slots");

    /// <summary>Reads the whole list; null if the server refuses.</summary>
    public abstract Task<string[]?> ReadAsync(KindConnection connection);

    /// <summary>Reads the settings of a shape that only the protocol shows, such as the size of a cache.</summary>
    public virtual Task<string> SettingsAsync(KindConnection connection) => Task.FromResult("");

    /// <summary>Deletes the whole list, so that the server may drop its bytes. Fails if the server refuses.</summary>
    public abstract Task DeleteAsync(KindConnection connection);

    /// <summary>Lists the other ways in which its data is deleted or expires.</summary>
    public virtual IEnumerable<Removal> Removals() => [];

    /// <summary>The bytes that a new connection sends to request the whole list so many times.</summary>
    public abstract byte[] Reads(int count);

    /// <summary>Wraps random bytes in enough valid framing that they reach the parsers behind the first one.</summary>
    public abstract byte[] Frame(byte[] noise, Prng random);

    /// <summary>Sends a well-formed request of a verb. True if the server demands a login.</summary>
    public abstract Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb);

    /// <summary>The scheme of the port for <see cref="KindConnection.Side"/>; null if the kind needs none.</summary>
    public virtual string? SideScheme => null;

    /// <summary>Logs in on a new connection with the protocol's own means. False if the server refuses.</summary>
    public abstract Task<bool> LoginAsync(KindConnection connection, UserLogin user);

    /// <summary>Enables authentication, or disables it again. The default uses the users of every kind.</summary>
    /// <param name="connection">A new connection to the kind's port.</param>
    /// <param name="admin">Makes a client of the client port for the keyspace.</param>
    /// <param name="isRequired">True to enable it.</param>
    public virtual async Task RequireLoginAsync(
        KindConnection connection, Func<UserLogin?, RpcClient> admin, bool isRequired)
    {
        TimeSpan time = Eventually.Deadline;
        using RpcClient client = admin(isRequired ? null : new UserLogin("root", "secret"));
        if (!isRequired)
        {
            await client.CallAsync(Rpcs.AuthDisable, new AuthDisableRequest(), time);
            return;
        }

        await client.CallAsync(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "secret" }, time);
        await client.CallAsync(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" }, time);
        await client.CallAsync(Rpcs.AuthEnable, new AuthEnableRequest(), time);
    }

    /// <summary>Logs in to a protocol without passwords: the user creates an access key.</summary>
    public async Task<bool> CreateAccessKeyAsync(KindConnection connection, UserLogin user)
    {
        var key = new UserLogin(KeyFormat.NewId(), KeyFormat.NewSecret());
        var request = new KindCommandRequest
        {
            Kind = Name,
            Command = KeyAdmin.Create,
            Key = key.Name,
            Payload = ByteString.CopyFromUtf8(key.Password),
        };
        using RpcClient client = connection.Admin!(user);
        Exception? failure = null;
        await Eventually.TrueAsync(async () =>
        {
            failure =
                await Record.ExceptionAsync(() => client.CallAsync(Rpcs.KindCommand, request, Eventually.Deadline));
            return failure is not RpcFailure { Kind: FailureKind.Unknown };
        });
        if (failure is null) { connection.User = key; }
        else { Assert.IsType<RpcFailure>(failure); }
        return failure is null;
    }
}
