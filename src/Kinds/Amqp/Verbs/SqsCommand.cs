using System.CommandLine;
using Quorate.Amqp.Machine;
using Quorate.Cli;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate sqs</c>, a released spelling that the help does not list.</summary>
internal static class SqsCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "sqs", "For the queues of SQS, see 'quorate queue', and for access keys 'quorate user key'.",
        "quorate queue list", "quorate user key list")
    {
        Hidden = true,
        Subcommands = { AccessKeyCommands.CreateAlias("sqs", AmqpKind.Machine.Name) },
    };
}
