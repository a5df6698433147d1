using Quorate.Redis.Machine;

namespace Quorate.Fixtures;

/// <summary>The commands that the door knows.</summary>
internal static class ClientCommands
{
    /// <summary>All that a client can send. COMMAND has subcommands and is also a command by itself.</summary>
    public static IEnumerable<CommandSpec> Commands =>
        CommandTable.WithSubcommands.Where(static spec => spec.Subcommands.Count == 0 || spec.Takes(1));

    // They are known, so that clients get Redis' words for it.
    public static bool IsRefused(CommandSpec spec) =>
        spec.Name is "replicaof" or "slaveof" or "failover" or "shutdown";
}
