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
        "dynamodb", "Administer a DynamoDB keyspace. Without --keyspace, the commands use the keyspace dynamodb.",
        "quorate dynamodb key create alice", "quorate dynamodb key list")
    {
        AccessKeyCommands.Create("dynamodb", "DynamoDB"),
        new SignedBenchCommand(new DynamoDbDoorKind(), "table", 256, static plan => new ItemLoad(plan)).Create(),
    };
}
