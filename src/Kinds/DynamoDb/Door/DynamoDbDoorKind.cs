using System.Collections.Immutable;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Doors.Seeding;
using Quorate.DynamoDb.Door.Connections;
using Quorate.DynamoDb.Door.Dashboard;
using Quorate.DynamoDb.Door.Keys;
using Quorate.DynamoDb.Door.Seeding;
using Quorate.DynamoDb.Door.Transactions;
using Quorate.DynamoDb.Machine;
using Quorate.StateMachines;

namespace Quorate.DynamoDb.Door;

/// <summary>Describes the DynamoDB API to a server.</summary>
internal sealed class DynamoDbDoorKind : DoorKind
{
    /// <summary>The scheme of its ports.</summary>
    public static readonly UrlScheme Scheme = new("dynamodb", "dynamodbs", 8000);

    public DynamoDbDoorKind() => Planner = new TablePartPlanner();

    public override MachineKind Machine => DynamoDbKind.Machine;

    public override string Title => "DynamoDB";

    public override ImmutableArray<UrlScheme> Schemes => [Scheme];

    public override ImmutableArray<AwsService> AwsServices => [new(Name, Title) { Target = "DynamoDB" }];

    public override ImmutableArray<KindRoute> Routes => TableRoutes.All;

    public override ImmutableArray<KindSetting> Settings => [PortDefault.Setting];

    public override ImmutableArray<KindCommand> Commands => new TableKeyAdmin().Commands;

    public override IFrontDoor Open(DoorContext context) => new DynamoDbServer(new TableOptions
    {
        Node = context.Node,
        Ports = context.Ports,
        Slow = context.Host.Slow,
        Audit = context.Host.Options.Audit,
        PasswordCost = context.Host.Options.PasswordCost,
        Memory = context.Memory,
        Transactions = context.Host.Transactions,
        MakeKeyspaces = context.MakeKeyspaces,
        AllowedHosts = context.AllowedHosts,
        PortDefaults = [.. context.ValuesOf(PortDefault.Setting).Select(PortDefault.Parse).OfType<PortDefault>()],
    });

    public override void ReadSeed(SeedNode sections, KeyspaceSeed seed) => TableSeed.Read(sections[Name]!, seed);

    public override string Example(int port) =>
        $"aws dynamodb list-tables --endpoint-url http://127.0.0.1:{port} --region local --no-sign-request";

    public override string SecureExample(Uri url) => AwsExample("dynamodb", "list-tables", url);
}
