using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Seeding;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Backup;
using Quorate.S3.Door.Dashboard;
using Quorate.S3.Door.Keys;
using Quorate.S3.Door.Seeding;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;
using Quorate.StateMachines;

namespace Quorate.S3.Door;

/// <summary>Describes the S3 protocol to a server.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The host disposes of the door.")]
internal sealed class S3DoorKind : DoorKind
{
    /// <summary>The scheme of its ports.</summary>
    public static readonly UrlScheme Scheme = new("s3", "s3s", 9000);

    private static readonly KindSetting Domain = new(
        "s3-domain", "names", "localhost",
        "The domains for virtual-hosted S3 requests. The host name `BUCKET.DOMAIN` then names a bucket. Other host "
        + "names use path-style requests.",
        static name => Uri.CheckHostName(name) == UriHostNameType.Dns
            ? null
            : "which is not a domain. Write it without a scheme or a port, for example s3.example.com.");

    private S3Server? _server;

    public override MachineKind Machine => S3Kind.Machine;

    public override string Title => "S3";

    public override ImmutableArray<UrlScheme> Schemes => [Scheme];

    public override ImmutableArray<AwsService> AwsServices => [new(Name, Title) { IsDefault = true }];

    public override ImmutableArray<KindRoute> Routes => ObjectRoutes.All;

    public override ImmutableArray<KindSetting> Settings => [Domain];

    public override Func<IStoreReader, IEnumerable<string>> PublicBucketsIn => PolicyCache.PublicIn;

    public override ImmutableArray<KindCommand> Commands =>
    [
        .. new IndexKeyAdmin().Commands,
        .. StorageAdmin.CommandsOf(() => _server?.Upkeep),
    ];

    /// <summary>The door of the running server.</summary>
    public S3Server Server => _server ?? throw new InvalidOperationException("The door is not open.");

    public override IFrontDoor Open(DoorContext context)
    {
        _server = new S3Server(new S3ServerOptions
        {
            Node = context.Node,
            Ports = context.Ports,
            Log = context.Log,
            Slow = context.Host.Slow,
            Audit = context.Host.Options.Audit,
            PasswordCost = context.Host.Options.PasswordCost,
            Memory = context.Memory,
            MakeKeyspaces = context.MakeKeyspaces,
            Domains = context.ValuesOf(Domain),
            AllowedHosts = context.AllowedHosts,
            AwsServices = context.AwsServices,
            Relay = context.Relay,
        });
        Chunks = new BackupDoor(context.Node, _server.Chunks, _server.Upkeep);
        return _server;
    }

    public override void ReadSeed(SeedNode sections, KeyspaceSeed seed) => BucketSeed.Read(sections[Name]!, seed);

    public override string Example(int port) =>
        $"aws s3 mb s3://greetings --endpoint-url http://127.0.0.1:{port} --no-sign-request";

    public override string SecureExample(Uri url) => AwsExample("s3", "ls", url);
}
