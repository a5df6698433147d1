using System.CommandLine;
using Quorate.Amqp.Machine;
using Quorate.Cli;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate sqs</c>.</summary>
internal static class SqsCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "sqs", "Administer the access of SQS clients. Without --keyspace, the commands use the keyspace amqp.",
        "quorate sqs key create alice", "quorate sqs key list")
    {
        AccessKeyCommands.Create("sqs", "SQS", AmqpKind.Machine.Name),
    };
}
