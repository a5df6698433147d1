using System.CommandLine;
using Quorate.Cli;

namespace Quorate.Transactions;

/// <summary><c>quorate transaction</c>.</summary>
internal static class TransactionCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "transaction", "Work with transactions that span shards and keyspaces.", "quorate transaction list")
    {
        TransactionAdminCommands.List(), TransactionAdminCommands.Settle(), TransactionAdminCommands.Reopen(),
    };
}
