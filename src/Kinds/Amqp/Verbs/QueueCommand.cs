using System.CommandLine;
using Quorate.Cli;

namespace Quorate.Amqp.Verbs;

/// <summary><c>quorate queue</c>.</summary>
internal static class QueueCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "queue", "Inspect and operate message queues. Without --keyspace, the commands use the keyspace amqp.",
        "quorate queue list", "quorate queue peek orders.dead", "quorate queue import definitions.json")
    {
        CreateCommand.Create(),
        DeleteCommand.Create(),
        InspectCommands.List(),
        InspectCommands.Describe(),
        InspectCommands.Peek(),
        MessageCommands.Purge(),
        MessageCommands.Redrive(),
        DefinitionCommands.Import(),
        DefinitionCommands.Export(),
        VirtualHostCommands.Create(),
    };
}
