using System.CommandLine;
using Quorate.Cli;

namespace Quorate.Transactions;

/// <summary><c>quorate transaction</c>.</summary>
internal static class TransactionCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "transaction", "Run and inspect transactions that span shards and keyspaces.",
        "quorate transaction run order.json", "quorate transaction list")
    {
        TransactionRunCommand.Create(),
        TransactionAdminCommands.List(),
        TransactionAdminCommands.Settle(),
        TransactionAdminCommands.Reopen(),
    };
}
