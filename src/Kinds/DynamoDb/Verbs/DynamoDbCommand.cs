using System.CommandLine;
using Quorate.Bench.Signed;
using Quorate.Cli;
using Quorate.DynamoDb.Door;

namespace Quorate.DynamoDb.Verbs;

/// <summary><c>quorate dynamodb</c>.</summary>
internal static class DynamoDbCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "dynamodb", "Measure a server of the DynamoDB API. For access keys, see 'quorate user key'.",
        "quorate dynamodb bench put")
    {
        AccessKeyCommands.CreateAlias("dynamodb", "dynamodb"),
        new SignedBenchCommand(new DynamoDbDoorKind(), "table", 256, static plan => new ItemLoad(plan)).Create(),
    };
}
