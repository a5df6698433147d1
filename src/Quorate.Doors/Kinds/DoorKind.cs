using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Keys;
using Quorate.Doors.Host;
using Quorate.Doors.Seeding;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.StateMachines;

namespace Quorate.Doors.Kinds;

/// <summary>
/// Describes the protocol of one kind of keyspace to shared code. Each server has an instance of its own, which may
/// hold what the kind's machines share with its door.
/// </summary>
internal abstract class DoorKind
{
    /// <summary>Its state machines.</summary>
    public abstract MachineKind Machine { get; }

    /// <summary>The name of the kind, of its door, and of the keyspace that <c>--NAME-listen</c> creates.</summary>
    public string Name => Machine.Name;

    /// <summary>The protocol's name in a sentence.</summary>
    public abstract string Title { get; }

    /// <summary>All protocols that its port serves, for the table of addresses that <c>dev</c> prints.</summary>
    public virtual string Protocols => Title;

    /// <summary>The URL schemes of its ports. <c>--NAME-listen</c> and <c>dev</c> use the first.</summary>
    public abstract ImmutableArray<UrlScheme> Schemes { get; }

    /// <summary>The services for which it gets the requests of <c>--aws-listen</c>.</summary>
    public virtual ImmutableArray<AwsService> AwsServices => [];

    /// <summary>What its keyspaces store of a password.</summary>
    public virtual PasswordForm PasswordForm => PasswordForm.Hash;

    /// <summary>Backs up and restores the chunks of its volumes, once its door is open. Default: null.</summary>
    public IChunkDoor? Chunks { get; protected set; }

    /// <summary>Translates its parts of transactions, once its door is open. Default: null, it has none.</summary>
    public IPartPlanner? Planner { get; protected set; }

    /// <summary>Serves consumers over HTTP, once its door is open. Default: null, it has no messages.</summary>
    public IMessageSource? Messages { get; protected set; }

    /// <summary>How its queues or topics receive the events of other kinds. Default: it has none.</summary>
    public virtual ImmutableArray<EventSink> Sinks => [];

    /// <summary>Its server settings besides <c>--NAME-listen</c>.</summary>
    public virtual ImmutableArray<KindSetting> Settings => [];

    /// <summary>The commands that its part of the command line sends to the client port.</summary>
    public virtual ImmutableArray<KindCommand> Commands => [];

    /// <summary>Lists the buckets whose policies admit anonymous clients. Default: null, it has no buckets.</summary>
    public virtual Func<IStoreReader, IEnumerable<string>>? PublicBucketsIn => null;

    /// <summary>Makes the door. A server does so even without a port, since other members forward clients.</summary>
    public abstract IFrontDoor Open(DoorContext context);

    /// <summary>The names of its sections in a seed file.</summary>
    public virtual ImmutableArray<string> SeedSections => [Name];

    /// <summary>Adds the steps of those sections. It checks all that can be checked without a cluster.</summary>
    /// <param name="sections">Has at least one of them as a field.</param>
    /// <param name="seed">Gets the steps.</param>
    public virtual void ReadSeed(SeedNode sections, KeyspaceSeed seed) =>
        throw sections.Error($"{Title} keyspaces cannot be seeded");

    /// <summary>The advice for a keyspace whose clients log in as the users that every kind has.</summary>
    public static string EnableAuthentication(string keyspace) => $"'quorate auth enable --keyspace {keyspace}'";

    /// <summary>What an operator runs so that a keyspace requires a login, without locking the cluster.</summary>
    public virtual string HowToRequireLogin(string keyspace) => EnableAuthentication(keyspace);

    /// <summary>A shell command that writes something through a local port. <c>dev</c> prints it.</summary>
    public abstract string Example(int port);

    /// <summary>The variables that give a test suite the address HOST:PORT. Default: it needs none.</summary>
    public virtual (string Name, string Value)[] VariablesOf(string address) => [];

    /// <summary>
    /// A shell command that uses a TLS port as root, for <c>init</c>. It may read the variables of the command line,
    /// and must keep the password out of a program's arguments.
    /// </summary>
    public abstract string SecureExample(Uri url);

    /// <summary>False while clients of a scheme would not yet learn a member's addresses from the keyspace.</summary>
    public virtual bool IsAdvertised(
        UrlScheme scheme, IReadView keyspace, NodeId member, IReadOnlyList<(string Host, int Port)> addresses) => true;

    /// <summary>What the dashboard's page of keys shows of a keyspace; null if it shows nothing.</summary>
    public virtual IKeyBrowser? KeysOf(DoorHost host, INodeClient node, Keyspace keyspace) => null;

    /// <summary>The calls of its own dashboard page, which lies in its folder wwwroot/kinds.</summary>
    public virtual ImmutableArray<KindRoute> Routes => [];

    /// <summary>The <see cref="SecureExample"/> of a protocol whose clients sign with an access key.</summary>
    protected static string AwsExample(string service, string command, Uri url) =>
        $"key=$(quorate {service} key create) && export $key && aws {service} {command} "
        + $"--endpoint-url https://{url.Authority} --ca-bundle \"$QUORATE_CACERT\" --region us-east-1";
}

/// <summary>A call of a kind's dashboard page.</summary>
/// <param name="Path">Without <c>/api/</c>.</param>
/// <param name="Serve">Answers it on a node.</param>
internal sealed record KindRoute(
    string Path, Func<DoorHost, INodeClient, Catalog, DashboardRequest, ValueTask<DashboardAnswer>> Serve)
{
    /// <summary>True if it changes something, and so needs <c>--admin-actions</c>.</summary>
    public bool IsAction { get; init; }
}

/// <summary>A server setting of one kind. Its value is a comma-separated list.</summary>
/// <param name="Flag">Without the dashes. It begins with the kind's name.</param>
/// <param name="ValueName">What the help calls its value.</param>
/// <param name="Default">The only entry if the setting is not given.</param>
/// <param name="Help">Its description.</param>
/// <param name="ProblemOf">Returns the end of the sentence that refuses an entry, or null for a valid one.</param>
internal sealed record KindSetting(
    string Flag, string ValueName, string Default, string Help, Func<string, string?> ProblemOf);

/// <summary>What a server provides to the door of a kind.</summary>
/// <param name="Node">The running node.</param>
/// <param name="Catalog">All kinds that the server knows.</param>
/// <param name="Host">Listens for the door.</param>
/// <param name="Ports">The ports with one of the kind's schemes.</param>
/// <param name="Memory">The one budget for the requests of all doors.</param>
/// <param name="Log">The server's log.</param>
/// <param name="PlaceOf">The address under which a port is advertised to clients.</param>
/// <param name="MakeKeyspaces">Creates the keyspace that <c>--NAME-listen</c> promises.</param>
internal sealed record DoorContext(
    INodeClient Node, Catalog Catalog, DoorHost Host, ImmutableArray<DoorPort> Ports, RequestMemory Memory,
    INodeLog Log, Func<DoorPort, (string Host, int Port)> PlaceOf, Func<CancellationToken, Task> MakeKeyspaces)
{
    /// <summary>Returns the entries of one of the kind's settings.</summary>
    public Func<KindSetting, ImmutableArray<string>> ValuesOf { get; init; } = static setting => [setting.Default];

    /// <summary>The value of <c>--host-whitelist</c>, for a protocol that browsers can speak.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The names of all services at the shared AWS port.</summary>
    public ImmutableArray<string> AwsServices { get; init; } = [];

    /// <summary>Sends events to keyspaces of other kinds. Default: null, the door runs without them.</summary>
    public IEventRelay? Relay { get; init; }
}
