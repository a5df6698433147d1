namespace Quorate.Redis.Machine;

/// <summary>What a user lacks for a command. The greater one is found later.</summary>
public enum AccessReason
{
    /// <summary>He is none: deleted, or a newcomer who has to show a password.</summary>
    User,

    /// <summary>The right to the command.</summary>
    Command,

    /// <summary>The right to a key.</summary>
    Key,

    /// <summary>A password that is his.</summary>
    Password,

    /// <summary>The right to a channel.</summary>
    Channel,

    /// <summary>Nothing. A script has run this command, which the audit log must show.</summary>
    None,
}

/// <summary>Where a command stands.</summary>
public enum CommandContext
{
    /// <summary>By itself.</summary>
    Single,

    /// <summary>In a transaction.</summary>
    Transaction,

    /// <summary>In a script.</summary>
    Script,
}

/// <summary>Why a user may not do something.</summary>
/// <param name="Reason">What he lacks.</param>
/// <param name="Object">The command, key or channel; bytes as characters.</param>
/// <param name="Place">Its word. With <see cref="AccessReason.None"/>, it is the selected database.</param>
/// <param name="Context">Where the command stands.</param>
public sealed record AccessDenial(AccessReason Reason, string Object, int Place = 0, CommandContext Context = CommandContext.Single)
{
    private const string Changed = "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ";

    /// <summary>Redis' words, as its clients look for them.</summary>
    public string Error => (Context, Reason) switch
    {
        (_, AccessReason.User) => "NOAUTH Authentication required.",
        (CommandContext.Transaction, AccessReason.Command) => Changed + "no permission to execute the command or subcommand",
        (CommandContext.Transaction, AccessReason.Key) => Changed + "no permission to touch the specified keys",
        (CommandContext.Transaction, _) => Changed + "no permission to access one of the channels used as arguments",
        (CommandContext.Script, AccessReason.Command) => "ERR The user executing the script can't run this command or subcommand",
        (CommandContext.Script, AccessReason.Key) => "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments",
        (CommandContext.Script, _) => "ERR The user executing the script can't publish to the channel mentioned in the command",
        (_, AccessReason.Command) => $"NOPERM this user has no permissions to run the '{Object}' command",
        (_, AccessReason.Key) => "NOPERM this user has no permissions to access one of the keys used as arguments",
        _ => "NOPERM this user has no permissions to access one of the channels used as arguments",
    };

    /// <summary>As ACL DRYRUN tells it.</summary>
    public string Sentence => Reason == AccessReason.Command
        ? $"This user has no permissions to run the '{Object}' command"
        : $"This user has no permissions to access the '{Object}' {(Reason == AccessReason.Key ? "key" : "channel")}";
}
